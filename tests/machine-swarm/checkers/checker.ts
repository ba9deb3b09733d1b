/**
 * Interfaces of checkers, which observe a simulated world from outside. A checker receives every event of every machine
 * and every packet that is sent, and inspects each machine at intervals. It changes nothing, and relies on a machine's
 * own reports only where it cannot observe the fact itself.
 */
import type { Endpoint, MemberStateName, MemberView, PacketMessage, Swim, SwimConfig, SwimEvent } from "@hearsay/core";
import type { NetworkNode } from "@hearsay/sim/world/sim-node";
import type { Bounds } from "./bounds.ts";

export interface Violation {
  /** Name of the checker. */
  readonly checker: string;
  /** `safety`: a forbidden action. `convergence`: a required result that did not come in time. */
  readonly kind: "safety" | "convergence";
  readonly seed: number;
  /** World time: ms. */
  readonly at: number;
  /** Name of the node at which the violation was seen. */
  readonly node: string;
  readonly message: string;
  /** The part of the history that explains the violation: a header, then one line for each event. */
  readonly trace: readonly string[];
}

/** One process of a node. A restart creates a new process. */
export interface Watched {
  readonly place: NetworkNode;
  readonly name: string;
  readonly swim: Swim;
  /** Status of each member in the layer above the detector, "alive" or otherwise; undefined without such a layer. */
  readonly statuses: (() => ReadonlyMap<string, string>) | undefined;
  /** When the process was first seen: world ms. */
  readonly startedAt: number;
}

/** State of a member in one node's list at some moment. */
export interface Opinion {
  readonly state: MemberStateName;
  readonly incarnation: number;
  /** When the state last changed, by the node's own clock: ms. */
  readonly since: number;
  /** `address:port`; "" while unknown. */
  readonly address: string;
}

/** A change from one opinion to the next, from an event or an inspection. */
export interface Step {
  readonly by: Watched;
  readonly about: string;
  /** Undefined: the member was unknown. */
  readonly before: Opinion | undefined;
  readonly after: Opinion;
  /**
   * Reason why the incarnation may start again: the node may have forgotten the member in between, or the name has moved
   * to another address (`moves.ts` in `core`). Undefined: it may not.
   */
  readonly exemption: "forgotten" | "moved" | undefined;
}

/** Data and functions for checkers. */
export interface CheckerContext {
  readonly config: SwimConfig;
  readonly now: number;
  /** The running processes. */
  living(): readonly Watched[];
  /** When all faults ended: world ms; Infinity before. */
  readonly healedAt: number;
  /** Time limits for the current pool. Only after the end of the faults. */
  bounds(): Bounds;
  /** Number of names ever seen. */
  readonly names: number;
  /** @param about the node whose history explains the violation, if it is not `node` */
  report(checker: Checker, node: string, message: string, about?: string): void;
}

export interface Checker {
  readonly name: string;
  readonly kind: Violation["kind"];
  /** Called when a process is first seen. Data about an earlier process at the same node is obsolete. */
  onProcess?(node: Watched, context: CheckerContext): void;
  onEvent?(node: Watched, event: SwimEvent, context: CheckerContext): void;
  onStep?(step: Step, context: CheckerContext): void;
  /** The messages are valid only during the call. */
  onPacket?(
    from: Watched,
    to: Endpoint,
    messages: readonly PacketMessage[],
    bytes: number,
    context: CheckerContext,
  ): void;
  /** Called for a packet that peers cannot decode, wholly or in part. */
  onUnreadable?(from: Watched, reason: string, bytes: number, context: CheckerContext): void;
  /** Called at intervals for each running node. */
  onLook?(node: Watched, members: readonly MemberView[], context: CheckerContext): void;
  /** Called after each inspection of all nodes. */
  onRound?(context: CheckerContext): void;
}
