/**
 * The parts of the system that a node uses: network, clocks, disk, DNS and randomness. On a simulated platform, the same node runs
 * in memory.
 */

import { randomBytes } from "node:crypto";
import { type Member, Rng, type SwimOptions } from "@hearsay/core";
import { NameTable } from "@hearsay/serf";
import type { PoolSettings } from "../api/settings.ts";
import { type Disk, realDisk } from "../disk/disk.ts";
import { listeningAddresses } from "../network/advertise.ts";
import { type Binding, openBinding } from "../network/binding.ts";
import { type Resolver, systemResolver } from "../network/resolve.ts";
import { type Scheduler, sharedScheduler } from "../time/scheduler.ts";
import { type Hardware, readHardware } from "./hardware.ts";
import { freshRng, seenMembers, sharedNames } from "./shared-parts.ts";

export interface Platform {
  /**
   * A simulated network counts as loopback, and its nodes need no key. Its faults are intended, so its nodes emit no process
   * warnings about them.
   */
  readonly isSimulated?: boolean;
  /** Set if time passes only on request, as in a test pool. */
  readonly virtualTime?: {
    /** Whether the whole pool is closing, so that no member remains to take over data. */
    isOver(): boolean;
    /** Lets time pass until the work has settled. */
    passUntil(work: Promise<unknown>): Promise<unknown>;
  };
  /** See `MeshOptions.maxSmallPool`. */
  readonly maxSmallPool?: number | undefined;
  /** What identifies this machine. */
  hardware(): Promise<Hardware>;
  readonly scheduler: Scheduler;
  readonly disk: Disk;
  readonly resolver: Resolver;
  /** See `listeningAddresses` in `advertise.ts`. */
  listeningAddresses(bound: string): readonly string[];
  /** See `openBinding`. */
  bind(settings: PoolSettings, signal: AbortSignal | undefined, isClient?: boolean): Promise<Binding>;
  /** A new random generator for one node. */
  newRng(): Rng;
  /** Unpredictable bytes for key pairs and challenges. */
  randomBytes(length: number): Uint8Array;
  /** The name table for a new node, which other nodes may share. */
  names(): NameTable;
  /** Member records that several nodes may share. */
  readonly seen: NonNullable<SwimOptions["seen"]>;
}

/** The machine itself. */
export function systemPlatform(): Platform {
  const resolver = systemResolver();
  return {
    hardware: readHardware,
    scheduler: sharedScheduler(),
    disk: realDisk,
    randomBytes,
    resolver,
    listeningAddresses,
    bind: (settings, signal, isClient) => openBinding(settings, resolver, signal, isClient),
    newRng: freshRng,
    names: sharedNames,
    seen: seenMembers,
  };
}

/** Everything but the network and the clocks, for nodes whose history depends only on the seed. They resolve no names. */
export function seededPlatform(seed: number): Omit<Platform, "bind" | "scheduler"> {
  const rng = new Rng(seed);
  const names = new NameTable();
  let nodes = 0;
  const refuse = () =>
    Promise.reject(Object.assign(new Error("DNS is not available on a simulated machine"), { code: "ENOTFOUND" }));
  return {
    isSimulated: true,
    hardware: async () => ({ serial: "", cards: [] }),
    disk: realDisk,
    randomBytes,
    resolver: { addresses: refuse, services: refuse },
    listeningAddresses: () => [],
    newRng: () => rng.fork(`node ${nodes++}`),
    names: () => names,
    seen: new Map<string, Member>(),
  };
}
