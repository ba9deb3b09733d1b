/** The interface between the machine of a hand-over and its driver: the facts that the machine reads, and the events that it emits. */

import type { Mark } from "./drain-tag.ts";
import type { Question } from "./messages.ts";

/** Up to this number of members, a message to each of them is cheap. */
export const FEW_MEMBERS = 32;

/** Why keys are released: another member has entered the ring, this one exits it or leaves the pool, or a peer has taken over. */
export type Cause = "join" | "exit" | "leave" | "lost";

/** An immutable set of members, which rendezvous hashing orders for each key. */
export interface Ranking {
  readonly names: readonly string[];
  has(name: string): boolean;
  with(added: Iterable<string>, removed?: Iterable<string>): Ranking;
  rank(key: string, count: number): string[];
}

export interface ListedMember {
  readonly state: string;
  readonly incarnation: number;
  /** The term in the member's mark, whatever its stage. */
  readonly term: string | undefined;
}

/** The living members that may hold keys, including this node. */
export interface HolderList {
  /** By name. */
  readonly terms: ReadonlyMap<string, string>;
  digest(): string;
}

/** The member list and the node, as the machine reads them. The member list changes only before a call of `HandOver.follow`. */
export interface View {
  /** `since` returns undefined if any member may have changed. */
  readonly changes: { readonly version: number; since(version: number): ReadonlySet<string> | undefined };
  readonly holders: HolderList;
  ring(): Ranking;
  rankingOf(names: readonly string[]): Ranking;
  /** Includes members that have failed or left, until they are reaped. */
  member(name: string): ListedMember | undefined;
  poolSize(): number;
  hasSuspects(): boolean;
  /** The three members of the pool that rank first for a text, among the members that answer questions. */
  arbitersOf(text: string): string[];
  /** All tags of this node, as one text. */
  ownTags(): string;
  isJoining(): boolean;
  /** Whether no seed has let this node in yet. The node can serve alone meanwhile. */
  seeksPool(): boolean;
  /** Whether this node's start lasts. The node is then in a ring of tags only while that ring has no serving member. */
  isStarting(): boolean;
  /** Whether this node stays out of the ring, because its peers cannot reach it. */
  isSteppedOut(): boolean;
  /** Whether the running release has ended for this member. */
  isDoneWith(member: string): boolean;
}

export interface Settings {
  readonly name: string;
  readonly ring: string;
  /** Whether the marks alone define the ring's members. Otherwise their tags do. */
  readonly isNamed: boolean;
  /** Whether a release sends the state of the keys to their next owners. */
  readonly movesData: boolean;
  /** Whether the holder reports its writes, and acts on the event `outdated`. */
  readonly reportsWrites: boolean;
  newTerm(): string;
}

/** Send the question to the member `via`, and pass this event to `HandOver.handleAnswer`, also after a failure. */
export interface Ask {
  readonly type: "ask";
  readonly question: Question;
  readonly via: string;
  readonly timeoutMs: number;
  /** The peer's `returnsFrom` at the time of the question. */
  readonly returnsFrom: string | undefined;
}

export type HandOverEvent =
  | Ask
  /** Send the question, and ignore its answer. */
  | { readonly type: "notice"; readonly question: Question }
  /** Replace this node's mark. */
  | { readonly type: "mark"; readonly mark: Mark }
  /** Send this node's mark directly to a member. */
  | { readonly type: "tell"; readonly member: string }
  /** `HandOver.releases` has further keys. */
  | { readonly type: "release"; readonly cause: Cause }
  /** A failed process is back, and its side may have confirmed a write to a key of this node. */
  | { readonly type: "outdated" }
  /** A peer's term has ended without its last standing. */
  | { readonly type: "missed" }
  /** Keys may have opened. Call `handleTimeout` soon; one call serves many changes. */
  | { readonly type: "progress" };

/** The state that all parts of the machine share. */
export interface Shared extends Settings {
  readonly view: View;
  /** The time of the present input: monotonic ms. */
  now: number;
  emit(event: HandOverEvent): void;
}
