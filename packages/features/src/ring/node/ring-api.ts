/** The public types of rings. */

import type { Member } from "@hearsay/node/api/api";
import type { TypedEmitter } from "@hearsay/node/api/emitter-api";
import type { RequestOptions, TypedRequests } from "../../requests/node/request-api.ts";

/** The argument of a ring's event `change`. */
export interface RingChange {
  /** Names of the members that have entered the ring. */
  readonly added: readonly string[];
  /** Names of the members that have dropped out of the ring. */
  readonly removed: readonly string[];
  /** The owner of a key before this change. Undefined if the ring was empty. */
  previousOwner(key: string): Member | undefined;
}

/** The argument of the listener of `Ring.onRelease`. */
export interface RingRelease {
  /** True for each key that this member must not keep. */
  readonly isReleased: (key: string) => boolean;
  /** `moved`: the new owners wait for the listener. `lost`: a peer has regarded this member as failed, and has not waited. */
  readonly reason: "moved" | "lost";
  /** Fires when the listener's time is over, or the node closes. */
  readonly signal: AbortSignal;
}

/** Events of a ring, with the arguments of their listeners. */
export interface RingEventMap {
  /** Members have entered or left the ring. */
  change: [change: RingChange];
}

/**
 * The members among which keys are divided: those with the ring's tags that are alive or suspect, and have not drained it. A starting
 * member is the last resort. So is this node after a long pause of its process, until it has the pool's data.
 */
export interface Ring extends TypedEmitter<RingEventMap> {
  /** The member that owns `key`. Undefined if the ring is empty. */
  owner(key: string): Member | undefined;
  /** Up to `count` members: the owner first, then those that own the key after the earlier ones have gone. */
  owners(key: string, count: number): Member[];
  /**
   * Runs a handler of the key's owner, at most once. The handler runs only on a member that regards itself as the owner.
   * @throws NodeError NO_OWNER, and the errors of `HearsayNode.request`
   */
  request<R = unknown>(key: string, name: string, value?: unknown, options?: RequestOptions): Promise<R>;
  /**
   * Registers the listener that saves the state of keys that move away. It is called after their running handlers have ended. A new
   * owner that has a listener, too, runs no handler for these keys until the listener has ended, or has taken 10 s.
   * @throws NodeError ALREADY_OPEN, TAGS_TOO_LARGE, UNSUPPORTED, LEFT, CLOSED
   */
  onRelease(listener: (release: RingRelease) => unknown): void;
  /**
   * Takes this process out of the ring for good. Resolves when every living member that has rings has confirmed that, and the
   * listener of `onRelease` has ended.
   * @throws NodeError TIMED_OUT, ABORTED, HANDLER_FAILED: the drain still spreads. TAGS_TOO_LARGE, UNSUPPORTED, LEFT, CLOSED
   */
  drain(options?: RequestOptions): Promise<void>;
}

/** A ring of a `TypedNode`. */
export interface TypedRing<Handlers> extends Ring {
  /** As `Ring.request`, checked against `Handlers`. */
  request: unknown extends Handlers ? Ring["request"] : TypedRequests<Handlers>["request"];
}

/** The functions of a node for rings. */
export interface RingApi {
  /**
   * The ring of the members that have all of these tags. Equal tags give the same object.
   * @example
   * const greeting = await node.ring({ role: "web" }).request("user:42", "greet", "Ann");
   */
  ring(tags?: Readonly<Record<string, string>>): Ring;
}

/** A node, as the stores of rate limiters use it. */
export interface NodeWithRings {
  ring(tags?: Readonly<Record<string, string>>): PlainRing;
}

/** A ring without the hand-over. */
export interface PlainRing extends TypedEmitter<RingEventMap>, Pick<Ring, "owner" | "owners" | "request" | "drain"> {}
