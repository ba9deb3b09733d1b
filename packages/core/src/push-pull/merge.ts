/**
 * Merge of a push/pull's node list (memberlist state.go mergeState). First, the protocol versions are checked; a member that
 * does not fit refuses the whole list. Then each entry is applied like a gossiped claim. A dead member counts as suspect, so
 * that it can refute; `second-hand-deaths.ts` decides about it.
 *
 * A joiner learns the suspects of its seed, which memberlist drops: they may be alive and own keys. It does not gossip them as alive.
 *
 * A node that was alone does not gossip the living members of a long list that it has asked for: they know each other. memberlist
 * gossips them, which costs N log N bytes for each join.
 *
 * A list with many changes is merged in slices, so that the process keeps its event loop. Further lists wait for their turn.
 */

import type { Claims } from "../claims/claims.ts";
import { type Shared, Urgency } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import { type ClaimOrigin, type ClaimOutcome, isSamePlace } from "../model/claim.ts";
import { countDrop } from "../model/drop-report.ts";
import { addressText, type Endpoint, sameAddress } from "../model/endpoint.ts";
import { aliveOf, isDeadOrLeft, type Member } from "../model/member.ts";
import { MemberState, type PushPull, type PushPullNode } from "../model/messages.ts";
import { processIdIn } from "../model/process-id.ts";
import { emptyBytes, equalBytes } from "../util/bytes.ts";
import type { Absence } from "./absence.ts";
import { checkVersions } from "./version-check.ts";

/** Longest list that a node gossips after its first join. It fits about one packet, and helps members that join at the same time. */
const maxGossipedList = 16;
/** Most entries with a change in one slice. Each costs the layers above up to 0.1 ms, so a slice takes up to 26 ms. */
const sliceEntries = 256;
/** Pause between two slices: ms. The shortest timer of Node.js, which lets the event loop read its sockets. */
const slicePauseMs = 1;

interface Refusal {
  readonly reason: "version-mismatch" | "member-unsupported" | "merge-refused";
  /** One line for people. */
  readonly text: string;
}

export interface MergeResult {
  /** Why the list was refused; undefined if it was merged. */
  readonly refused: Refusal | undefined;
  /** Number of members that became alive. */
  readonly learned: number;
  /** A member is alive for one side and dead for the other. It will refute, so another exchange is worthwhile. */
  readonly disagreed: boolean;
  /** When the list arrived: ms. Its last slice can be much later. */
  readonly arrivedAt: number;
  /** The peer's entry about this node, if it has one. */
  readonly own?: PushPullNode | undefined;
}

/** The exchange that has brought a list. The event `remote-state` explains the fields. */
export interface ListOrigin {
  readonly from: Endpoint;
  readonly join: boolean;
  readonly initiator: boolean;
  readonly joinId: number;
}

/** A list that has passed the checks. */
interface AcceptedList {
  readonly remote: PushPull;
  readonly origin: ListOrigin;
  readonly arrivedAt: number;
  readonly done: (result: MergeResult) => void;
}

/** The state of one merge. */
interface MergeRun {
  readonly origin: ListOrigin;
  readonly nodes: readonly PushPullNode[];
  /** Whether this node knew no other living member before. */
  readonly wasAlone: boolean;
  /** Index of the next entry. */
  next: number;
  /** The alive entries that this node gossips if they change its list. */
  readonly news: "all" | "known-members" | "none";
  learned: number;
  disagreed: boolean;
}

/** See `#moveAt`. */
type MoveStep = "opens" | "closes" | undefined;

interface MergeListener {
  /** The peer's list has an entry about this node. */
  onOwnEntry(node: PushPullNode, from: Endpoint): void;
  /** The peer itself advertises this node's address. */
  onAddressClash(member: Member): void;
  /** The peer's list has this member as dead. */
  onListedDead(name: string, incarnation: number): void;
  /** Whether this node hears no peer, or did so a moment ago (`push-pull.ts`). */
  wasSilent(): boolean;
}

export class Merger {
  readonly #s: Shared;
  readonly #claims: Claims;
  readonly #absence: Absence;
  readonly #listener: MergeListener;
  /** Whether this node has merged a list without gossiping it. */
  #hasWithheld = false;
  /** The lists to merge. `#run` belongs to the first. */
  readonly #lists: AcceptedList[] = [];
  #run: MergeRun | undefined;

  constructor(shared: Shared, claims: Claims, absence: Absence, listener: MergeListener) {
    this.#s = shared;
    this.#claims = claims;
    this.#absence = absence;
    this.#listener = listener;
  }

  /** Whether a long list is partly merged. The member list is then no evidence of missed news. */
  get isMerging(): boolean {
    return (this.#run?.nodes.length ?? 0) > sliceEntries;
  }

  /** See `Swim.isMergingFirstList`. */
  get isMergingFirstList(): boolean {
    return this.isMerging && this.#run!.wasAlone;
  }

  /** This node's member list, itself included, in probe order. */
  localNodes(): PushPullNode[] {
    const { members, name, unrefuted } = this.#s;
    const nodes = this.#absence.verifiedOf(members.all());
    // An unhealthy node lists itself as suspect: a peer that has forgotten it must not learn that it is alive.
    if (unrefuted < 0 || isDeadOrLeft(this.#s.self)) return nodes;
    return nodes.map((node) => (node.name === name ? { ...node, state: MemberState.suspect } : node));
  }

  /**
   * Checks a list at once, and merges it now or in slices. Returns why the list is refused.
   * @param done called after the refusal or the last slice
   */
  merge(remote: PushPull, origin: ListOrigin, done: AcceptedList["done"]): Refusal | undefined {
    const s = this.#s;
    const refused = this.#checkList(remote, origin.join);
    if (refused !== undefined) {
      countDrop(s.counters.drops, refused.reason);
      s.events.push({ type: "merge-refused", peer: origin.from, reason: refused.text });
      done({ refused, learned: 0, disagreed: false, arrivedAt: s.now });
      return refused;
    }
    const list = { remote, origin, arrivedAt: s.now, done };
    if (this.#lists.push(list) > 1) return undefined;
    this.#run = this.#begin(list);
    // Decoding and checking a list of many new members has used up this turn.
    if (remote.nodes.length - s.members.length > sliceEntries) this.#continueSoon();
    else this.mergeSlice();
    return undefined;
  }

  mergeSlice(): void {
    const s = this.#s;
    const list = this.#lists[0];
    if (!list) return;
    const run = (this.#run ??= this.#begin(list));
    const isFirstSlice = run.next === 0;
    for (let changes = 0; changes < sliceEntries && run.next < run.nodes.length; run.next++)
      if (this.#mergeEntry(run.next, run)) changes++;
    const { userState: payload } = list.remote;
    const { initiator, join } = list.origin;
    if (run.next === run.nodes.length) this.#end(list, run);
    else if (isFirstSlice && payload.length > 0) s.events.push({ type: "merge-begun", payload, initiator, join });
    if (this.#lists.length > 0) this.#continueSoon();
  }

  /** Merges all waiting lists now. Returns whether there were any. */
  finish(): boolean {
    const hadAny = this.#lists.length > 0;
    while (this.#lists.length > 0) this.mergeSlice();
    return hadAny;
  }

  /** Merges the entry of this member before its slice, because gossip accuses the member. The accusation would be lost otherwise. */
  mergeEarly(name: string): void {
    const run = this.#run;
    const i = run?.nodes.findLastIndex((node) => node.name === name) ?? -1;
    if (run && i >= run.next) this.#mergeEntry(i, run);
  }

  #continueSoon(): void {
    this.#s.timers.set(TimerKind.merge, 0, this.#s.now + slicePauseMs);
  }

  #begin({ remote, origin }: AcceptedList): MergeRun {
    const s = this.#s;
    const { nodes } = remote;
    const { from, join, initiator } = origin;
    for (const reason of remote.refusals ?? []) s.drop(reason, from);
    this.#absence.onList(nodes, initiator);
    if (initiator && join) s.joinedAt ??= s.now;
    if (initiator && !s.hasMetMembers) this.#inheritTombstones(nodes);
    const news = this.#newsIn(remote, origin);
    this.#hasWithheld ||= news === "none";
    return { origin, nodes, wasAlone: s.members.aliveCount <= 1, next: 0, news, learned: 0, disagreed: false };
  }

  #end({ remote, origin, arrivedAt, done }: AcceptedList, { nodes, learned, disagreed }: MergeRun): void {
    const s = this.#s;
    const { join, initiator, joinId } = origin;
    this.#lists.shift();
    this.#run = undefined;
    if (nodes.length === 1) this.#checkSender(nodes[0]!);
    if (remote.userState.length > 0) {
      s.events.push({ type: "remote-state", payload: remote.userState, join, initiator, joinId });
    }
    done({ refused: undefined, learned, disagreed, arrivedAt, own: nodes.find(({ name }) => name === s.name) });
  }

  /**
   * Called after the merge of a reply to a join that this node sent while it was alone. If another seed has replied in between, the two
   * seeds may be in different pools, and this seed has not received the other's list. So the members that it lacks are gossiped.
   */
  gossipMissing(remote: PushPull): void {
    const s = this.#s;
    if (!this.#hasWithheld || s.options.carrier?.covers(remote.nodes)) return;
    const listed = new Set(remote.nodes.map(({ name }) => name));
    for (const member of s.members.all())
      if (member.state === MemberState.alive && member.name !== s.name && !listed.has(member.name))
        s.broadcast(aliveOf(member), Urgency.join, 0, "join");
  }

  /**
   * Whether suspects are left out of both lists of an exchange. A node that merges a suspect confirms the suspicion. Slow members
   * exchange lists after each silence, and would so confirm each other's false suspicions.
   */
  skipsSuspects(): boolean {
    return this.#listener.wasSilent();
  }

  /** The reason for refusing a whole list; undefined if there is none. */
  #checkList({ nodes }: PushPull, join: boolean): Refusal | undefined {
    const s = this.#s;
    const mismatch = checkVersions(s.members.all(), nodes);
    if (mismatch !== undefined) return { reason: "version-mismatch", text: mismatch };
    if (!join) return undefined;
    for (const node of nodes) {
      const { name, state } = node;
      if (state === MemberState.dead || state === MemberState.left) continue;
      const text = this.#claims.validator.refusalOf(name, node, s.members.get(name));
      if (text !== undefined) return { reason: "member-unsupported", text };
    }
    const text = s.options.acceptMerge?.(nodes);
    return text === undefined ? undefined : { reason: "merge-refused", text };
  }

  /** A joiner has missed the gossip about the latest leaves and deaths. */
  #inheritTombstones(nodes: readonly PushPullNode[]): void {
    for (const node of nodes)
      if (node.state === MemberState.dead || node.state === MemberState.left) this.#claims.tombstones.add(node);
  }

  #newsIn({ nodes }: PushPull, { initiator }: ListOrigin): MergeRun["news"] {
    const { members, options } = this.#s;
    const isFirstList = initiator && members.length <= 1;
    if (isFirstList && nodes.length > maxGossipedList) return "none";
    return options.carrier?.covers(nodes) ? "known-members" : "all";
  }

  /** Returns whether the entry may have changed the member list. */
  #mergeEntry(i: number, run: MergeRun): boolean {
    const node = run.nodes[i]!;
    const member = this.#s.members.get(node.name);
    if (member && this.#repeats(node, member)) return false;
    this.#mergeChange(node, member, this.#moveAt(run.nodes, i), run);
    return true;
  }

  #mergeChange(node: PushPullNode, member: Member | undefined, move: MoveStep, run: MergeRun): void {
    const s = this.#s;
    if (move === "opens") return;
    if (node.state === MemberState.suspect && node.name !== s.name) {
      if (!member) this.#learnSuspect(node, run);
      if (!member || this.skipsSuspects()) return;
    }

    const { from } = run.origin;
    if (member && disagree(node, member)) run.disagreed = true;
    if (node.name === s.name && this.#claims.validator.limits.isWithin(node.incarnation, 0))
      this.#listener.onOwnEntry(node, from);
    const isNews = member ? run.news !== "none" : run.news === "all";
    const outcome = this.#apply(node, { kind: move === "closes" ? "move" : "list", from, isNews });
    if (outcome === "joined") run.learned++;
    if (node.state === MemberState.dead) this.#listener.onListedDead(node.name, node.incarnation);
  }

  /** Whether an entry about another living member contains nothing new. This is true of nearly all entries. */
  #repeats(node: PushPullNode, member: Member): boolean {
    return (
      node.state === MemberState.alive &&
      member.state === MemberState.alive &&
      node.incarnation <= member.incarnation &&
      node.port === member.port &&
      equalBytes(node.addr ?? emptyBytes, member.addr) &&
      equalBytes(node.vsn ?? emptyBytes, member.vsn) &&
      node.name !== this.#s.name
    );
  }

  #apply(node: PushPullNode, origin: ClaimOrigin): ClaimOutcome {
    const { name, incarnation, vsn } = node;
    switch (node.state) {
      case MemberState.alive:
        return this.#claims.applyAlive(aliveOf(node), origin);
      case MemberState.suspect:
      case MemberState.dead:
        return this.#claims.applySuspect({ incarnation, node: name, from: this.#s.name }, origin);
      case MemberState.left:
        return this.#claims.applyDead({ incarnation, node: name, from: name, processId: processIdIn(vsn) }, origin);
      default:
        return "ignored";
    }
  }

  /** A joiner adds an unknown suspect to its list, unless the suspect is the sender: an unhealthy node lists itself as suspect. */
  #learnSuspect(node: PushPullNode, run: MergeRun): void {
    const { from, join, initiator } = run.origin;
    const isSender = node.port === from.port && addressText(node.addr ?? emptyBytes) === from.address;
    if (!join || !initiator || isSender) return;
    const origin: ClaimOrigin = { kind: "list", from, isNews: false };
    if (this.#claims.applyAlive(aliveOf(node), origin) !== "joined") return;
    run.learned++;
    this.#apply(node, origin);
    const suspicion = this.#claims.suspicions.get(node.name);
    if (suspicion) suspicion.isInherited = true;
  }

  /** A list of one entry is about its sender. If the sender has this node's address, replies and probes cannot reach it. */
  #checkSender({ name, addr, port }: PushPullNode): void {
    const s = this.#s;
    if (name === s.name || !addr || port !== s.options.port || !sameAddress(addr, s.addr)) return;
    const member = s.members.get(name);
    if (member && !isDeadOrLeft(member)) this.#listener.onAddressClash(member);
  }

  /**
   * Whether an entry is one of the three that move a member's name to a new address (`reclaim.ts`). Only memberlist needs the
   * first two ("opens"), which are skipped here. The third ("closes") changes the address, so that the member does not seem to
   * leave and join.
   */
  #moveAt(nodes: readonly PushPullNode[], i: number): MoveStep {
    const { name } = nodes[i]!;
    if (nodes[i - 1]?.name !== name && nodes[i + 1]?.name !== name) return undefined;
    const first = [i - 2, i - 1, i].find((start) => isMoveAt(nodes, start));
    if (first === undefined || !this.#acceptsMove(nodes[first]!, nodes[first + 1]!, nodes[first + 2]!))
      return undefined;
    return i === first + 2 ? "closes" : "opens";
  }

  #acceptsMove(old: PushPullNode, leave: PushPullNode, moved: PushPullNode): boolean {
    if (moved.name === this.#s.name) return false;
    const member = this.#s.members.get(moved.name);
    if (!member) return true;
    const leavesListedAddress = isSamePlace(member, old) && leave.incarnation >= member.incarnation;
    return leavesListedAddress || isSamePlace(member, moved) || this.#claims.moves.isNameFree(member);
  }
}

/** Whether the entries from `first` on are a move: one name as alive, as left, and as alive again. */
function isMoveAt(nodes: readonly PushPullNode[], first: number): boolean {
  return [MemberState.alive, MemberState.left, MemberState.alive].every((state, offset) => {
    const node = nodes[first + offset];
    return node?.state === state && node.name === nodes[first]!.name;
  });
}

/** Whether a member is alive for the peer and dead here, or the other way round. */
function disagree(node: PushPullNode, member: Member): boolean {
  if (node.state === MemberState.alive || node.state === MemberState.suspect) {
    return member.state === MemberState.dead && node.incarnation <= member.incarnation;
  }
  return node.state === MemberState.dead && !isDeadOrLeft(member) && node.incarnation >= member.incarnation;
}
