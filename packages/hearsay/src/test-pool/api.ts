/** The public types of `hearsay/testing`. */

import type { Device } from "@hearsay/fleet/devices/node/device-api";
import type { DeviceOptions } from "@hearsay/fleet/rollouts/node/model/rollout-api";
import type { HearsayNode, NodeOptions } from "../api.ts";

/** Options about sockets and threads, which a node in memory does not have. The pool ends its nodes itself. */
export type UnusableOption = "bind" | "advertise" | "seeds" | "lazySeeds" | "isolate" | "signal";

/**
 * The options of `createNode`, without those about sockets and threads. Options about saved files need `disk: "memory"`.
 * Default `name`: `node-0`, by number. With `levels`,
 * the nodes with the same tag `zone` form a pool, and the pools find each other.
 */
export type TestNodeOptions = Omit<NodeOptions, UnusableOption | "levels"> & {
  readonly levels?: Pick<NonNullable<NodeOptions["levels"]>, "bridges" | "region">;
  /** The files on the node's disk in memory before its first start, by path. */
  readonly disk?: Readonly<Record<string, string | Uint8Array>>;
};

/** The options of `createDevice`, without those about sockets. Default `name`: `device-0`, by number. */
export type TestDeviceOptions = Omit<DeviceOptions, "seeds" | "bind" | "signal">;

/** Options of `createTestPool`. */
export interface TestPoolOptions {
  /** Number of nodes, or the options of each. */
  readonly nodes: number | readonly TestNodeOptions[];
  /** All randomness comes from this number: the same seed and the same calls give the same history. Default 1. */
  readonly seed?: number;
  /**
   * `"memory"`: each node and device has a disk of its own, on which all its paths are, and key pairs follow from `seed`. Default
   * `"real"`: published and fetched files are on the disk of this machine, and nodes save nothing else.
   */
  readonly disk?: "real" | "memory";
  /**
   * Called whenever time has passed, with the number of ms, and awaited. Moves the fake timers of a test runner, so that
   * timers of the program follow the virtual time: at most 100 ms late.
   */
  readonly advanceTimers?: (ms: number) => unknown;
}

/** Options of `add` and `restart`. */
export interface TestStart {
  /**
   * False: the call resolves as soon as the node has tried its seeds, so that the test can disturb the node's fetch of the pool's data.
   * Default true.
   */
  readonly wait?: boolean;
}

/** The disk in memory of one node or device. Every folder exists. */
export interface TestDisk {
  /** While true, writes of the node fail with ENOSPC. */
  isFull: boolean;
  /** Undefined if there is no such file. */
  read(path: string): Uint8Array | undefined;
  write(path: string, content: string | Uint8Array): void;
  /** Removes a file, or a folder with its files. */
  remove(path: string): void;
  /** The absolute paths of all files, sorted. */
  paths(): string[];
}

/** Faults of the traffic from and to one node. */
export interface TestLink {
  /** Larger UDP packets are lost: bytes, with the 28 of the IP and UDP headers. */
  readonly mtu?: number;
  /** All UDP packets are lost. */
  readonly blocksUdp?: boolean;
  /** Share of the UDP packets that are lost: 0 to 1. Together with `delayMs`, TCP loses the same share, and slows down. */
  readonly loss?: number;
  /** Bandwidth in each direction, for UDP and TCP together: at least 1,000. A packet that would wait over a second is lost. */
  readonly bytesPerSecond?: number;
  /** Delay in each direction, for UDP and TCP: 0 to 60,000 ms, default 0. Round trips grow by twice this time. */
  readonly delayMs?: number;
}

/**
 * Nodes in memory, on a simulated network. Time stands still except in `advance`, `until`, `add` and `restart`. Nodes are named
 * by their position in `nodes`. A duration is a number of ms or a text such as `"250ms"`, `"10s"`, `"5m"` or `"1h"`.
 */
export interface TestPool extends AsyncDisposable {
  /** The nodes, with the interface of `createNode`. `restart` puts a new node into the place of the old one. */
  readonly nodes: readonly HearsayNode[];
  /** The virtual time, as `Date.now()`: ms since 1970. The nodes take the dates of members and events from it. */
  now(): number;
  /** Lets time pass. Promises and listeners of the program run at the virtual time at which they become ready. */
  advance(duration: number | string): Promise<void>;
  /**
   * Lets time pass until the function returns true.
   * @param limit longest time to wait. Default 1 minute
   * @throws NodeError TIMED_OUT after that time, and the error of the function
   */
  until(condition: () => boolean, limit?: number | string): Promise<void>;
  /** The same until the promise has settled. Resolves and rejects as the promise does. */
  until<T>(promise: PromiseLike<T>, limit?: number | string): Promise<T>;
  /** Splits the network: only nodes of the same group reach each other. Nodes in no group form one more group. */
  partition(...groups: readonly (readonly number[])[]): void;
  /** Cuts the path between two nodes, for UDP and TCP in both directions. Both still reach all other nodes. */
  cut(a: number, b: number): void;
  /** Ends all partitions and cuts, and the faults of `setLink`. */
  heal(): void;
  /** Replaces the faults of a node's link. `{}` ends them. */
  setLink(node: number, link: TestLink): void;
  /**
   * Suspends a process, as SIGSTOP does: its timers fire late, and messages wait in its sockets. Calls of the test still reach the node,
   * but send nothing until the pause ends.
   */
  pause(node: number | Device, duration: number | string): void;
  /**
   * Makes each turn of a node's event loop last this long, as in a busy program: the node reads its sockets, runs its timers and sends once
   * per turn. Nodes are not in phase with each other. The setting survives restarts; 0 removes it after the running turn.
   */
  setTurn(node: number, duration: number | string): void;
  /** Sets a wall clock ahead of the pool's time, or with a minus sign behind it. The clock stays wrong across restarts. */
  setClock(node: number | Device, offset: number | string): void;
  /** @throws NodeError UNSUPPORTED without `disk: "memory"` */
  disk(node: number | Device): TestDisk;
  /**
   * Kills a process: it announces nothing, and writes nothing more to a disk in memory. The node or device object is closed. After a
   * `powerCut` the machine refuses no connections either, and its disk in memory loses what was not synced.
   */
  crash(node: number | Device, options?: { readonly powerCut?: boolean }): void;
  /**
   * Starts the process of a crashed, closed or departed node again, with the same name, address and options. Resolves as
   * `createNode` does.
   */
  restart(node: number, start?: TestStart): Promise<HearsayNode>;
  /** Adds a node. Resolves as `createNode` does. */
  add(options?: TestNodeOptions, start?: TestStart): Promise<HearsayNode>;
  /**
   * Adds a device that sleeps most of the time. Its default seeds are the nodes with the option `devices`. A partition puts it into the group
   * of the nodes in no group. A device with the name of an earlier one gets the disk and the clock of the earlier one.
   */
  addDevice(options?: TestDeviceOptions): Promise<Device>;
  /** Closes all nodes and devices, which ends their event streams. Optional: a pool holds no socket, timer or thread. */
  close(): Promise<void>;
}
