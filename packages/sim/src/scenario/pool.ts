/**
 * Interface of the pool that a scenario runs on: nodes by number, independent of their machines. `cluster.ts` implements
 * what both layers share, `layers.ts` the differences.
 */
import type { Network } from "../world/network.ts";
import type { Place } from "../world/sim-node.ts";
import type { RouteListener } from "../world/world.ts";
import type { SeenState } from "./scenario.ts";

/** Events that a node reports about another node or itself. */
export type UpdateKind =
  | "joined"
  | "suspected"
  | "refuted"
  | "dead"
  | "left"
  | "forgotten"
  | "updated"
  | "heard"
  | "isolated"
  | "no longer isolated"
  | "join failed";

/** `about` is a node's number; for "heard", the number of a broadcast. */
export type UpdateListener = (observer: number, kind: UpdateKind, about: number) => void;

export interface MemberLine {
  readonly node: number;
  readonly state: SeenState | "leaving";
  readonly incarnation: number;
}

export interface Pool {
  readonly size: number;
  /** Virtual time: ms. */
  readonly now: number;
  readonly network: Network;
  /** Number of `heal` calls. */
  readonly heals: number;
  /** Called for each packet between two nodes. With a warm start of all nodes, their indexes are their numbers. */
  onRoute(listener: RouteListener): void;
  /** Numbers of the running nodes, in ascending order. */
  running(): number[];
  runs(node: number): boolean;
  /** Undefined until the node has joined. */
  place(node: number): Place | undefined;

  /**
   * Starts nodes that know each other, or joins that lead to this; `agreed` reports when it is done. The pool must be
   * empty. 10,000 nodes take some seconds, so it yields now and then; no virtual time passes.
   */
  warm(nodes: readonly number[]): Generator<undefined, void, void>;
  /** Joins through `via`, or through the first running node that it can reach. Without any, the node stays alone. */
  join(node: number, via: number | undefined): void;
  /** Begins a graceful leave; the process ends when the leave has spread. */
  leave(node: number): void;
  crash(node: number, host: boolean): void;
  /** Stops the process as planned, without a leave. */
  stop(node: number): void;
  restart(node: number, memory: boolean): void;
  stall(node: number, ms: number): void;
  block(node: number, ms: number): void;
  shiftClock(node: number, ms: number): void;
  setZone(node: number, zone: number): void;
  setHealthy(node: number, healthy: boolean): void;
  setMeta(node: number, text: string): void;
  setTags(node: number, tags: Readonly<Record<string, string>>): void;
  /** Returns the number of the broadcast. */
  broadcast(from: number, text: string): number;
  /** Delivers the false claim to `to` that `about` is dead, as a message of `from`. Default incarnation: the one that `to` knows. */
  accuse(from: number, about: number, to: number, incarnation?: number): void;
  /** Answers the TCP connections into or from a node with resets. */
  resetStreams(node: number, way: "into" | "from", on: boolean): void;
  partition(groups: readonly (readonly number[])[]): void;
  heal(): void;

  /** Runs an action at a given time of the pool. */
  at(time: number, run: () => void): void;
  /** The same for an action that changes the membership: until it has run, `agreed` is false. */
  changeAt(time: number, run: () => void): void;
  /** Advances time by `ms`. */
  run(ms: number): void;

  /** Whether every running node lists exactly the running nodes as alive, and no change of membership is pending. */
  agreed(): boolean;
  /** Whether no node has pending broadcasts. */
  quiet(): boolean;
  /** Number of alive and suspect members in a node's list, itself included. */
  aliveCount(node: number): number;
  /** State of `about` in the member list of `node`. */
  holds(node: number, about: number): SeenState;
  /** Incarnation of `about` in the failure detector of `node`; undefined if the detector has no such member. */
  incarnation(node: number, about: number): number | undefined;
  members(node: number): MemberLine[];
  hasHeard(node: number, broadcast: number): boolean;
  /** Nodes whose process ran when the broadcast was sent and still runs. */
  audience(broadcast: number): number[];
}
