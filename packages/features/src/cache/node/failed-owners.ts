/**
 * The owners of a cache that have failed without proof of their end, and may be the other side of a partition. After a verdict, this node
 * asks each living owner once. A failure counts until a majority has outlived it, or else for `COUNTED_MS`. All times are monotonic ms.
 */

import type { Member } from "@hearsay/node/api/api";
import { CountedFailures } from "@hearsay/node/members/counted-failures";
import { MemberIndex } from "@hearsay/node/members/member-index";
import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { RingHost } from "../../ring/node/node-ring.ts";
import { WRITE_MS } from "./messages.ts";
import { listingOf, type Owners } from "./owners.ts";

/** Time for which a failure counts. Higher values protect longer cuts, at the cost of more rejected writes after the loss of most machines. */
export const COUNTED_MS = 90_000;
/**
 * Among this many owners, an owner that reaches no other one keeps counting the failures, and so never confirms a write. Its reboot
 * then costs the others no entries. With a lower value, smaller pools would need an operator after the loss of all machines but one.
 */
export const MANY_OWNERS = 5;
/** Shortest time between two questions to one owner. Lower values end a wait sooner after a lost reply, at the cost of more requests. */
const RETRY_MS = 100;

export class FailedOwners {
  readonly #name: string;
  readonly #time: TimeSource;
  readonly #owners: Owners;
  /** The time of the verdict on each owner that is listed as failed. */
  readonly #listed: MemberIndex<Member, number>;
  readonly #counted = new CountedFailures();
  /** When each living or failed owner last answered a question, or entered the ring. */
  readonly #heardAt = new Map<string, number>();
  /** The owners with an open question. */
  readonly #asked = new Set<string>();
  /** Number of verdicts so far. A reply proves nothing about a verdict that has followed its question. */
  #verdictCount = 0;
  /** The latest time at which this node knew of two owners in reach. */
  #accompaniedAt = Number.NEGATIVE_INFINITY;

  constructor(host: RingHost, owners: Owners) {
    const { time } = host.node.scheduler;
    this.#name = host.name;
    this.#time = time;
    this.#owners = owners;
    const verdictOf = (member: Member) =>
      listingOf(member, owners.ring.id) && time.now() - (time.wallNow() - member.since.getTime());
    this.#listed = new MemberIndex<Member, number>(host.node, verdictOf, ["failed"]);
    owners.ring.on("change", ({ added, removed }) => {
      this.#followVerdicts();
      for (const name of removed) if (!this.#listed.values.has(name)) this.#forget(name);
      for (const name of added) if (name !== this.#name) this.#onHeard(name);
    });
  }

  /** The failures that count now: the time of the verdict by name. */
  counted(): ReadonlyMap<string, number> {
    this.#followVerdicts();
    this.#dropExpired();
    return this.#counted.verdicts;
  }

  /** Whether the counted failures have left a single owner, and will not expire. */
  get isAlone(): boolean {
    return this.counted().size > 0 && this.#owners.ring.names.length === 1 && this.#isLasting(this.#counted.oldestAt);
  }

  heardAt(owner: string): number {
    return this.#heardAt.get(owner) ?? Number.NEGATIVE_INFINITY;
  }

  /** Sends an empty request, unless one is open. Repeats it if a further verdict precedes the reply. */
  async ask(name: string): Promise<void> {
    if (name === this.#name || this.#asked.has(name)) return;
    const { ring, send, leaving } = this.#owners;
    const verdictCount = this.#verdictCount;
    this.#asked.add(name);
    // During a leave, only the last writes ask, and the leave waits for them anyway.
    const signal = leaving.aborted ? undefined : leaving;
    const reply = await send(name, { kind: "run", operations: [] }, WRITE_MS, signal).catch(() => undefined);
    this.#followVerdicts();
    if (reply && verdictCount === this.#verdictCount && ring.has(name)) this.#onHeard(name);
    await pause(this.#time, RETRY_MS, leaving);
    this.#asked.delete(name);
    if (verdictCount !== this.#verdictCount && ring.has(name) && !leaving.aborted) await this.ask(name);
  }

  #followVerdicts(): void {
    if (this.#listed.isCurrent) return;
    const verdicts: { name: string; at: number }[] = [];
    for (const { name, before, after } of this.#listed.update()) {
      if (after === undefined) this.#forget(name);
      // A cache that opens late finds old failures.
      else if (before === undefined && this.#time.now() < after + COUNTED_MS) verdicts.push({ name, at: after });
    }
    for (const { name, at } of verdicts.sort((a, b) => a.at - b.at)) this.#counted.add(name, at);
    this.#verdictCount += verdicts.length;
    this.#owners.ring.refresh();
    if (verdicts.length > 0) this.#askAll();
  }

  #askAll(): void {
    const { ring, leaving } = this.#owners;
    if (!leaving.aborted) for (const name of ring.names) void this.ask(name);
  }

  #forget(name: string): void {
    this.#counted.delete(name);
    this.#heardAt.delete(name);
  }

  #onHeard(name: string): void {
    const { ring } = this.#owners;
    const now = this.#time.now();
    const isOwner = ring.has(this.#name);
    this.#heardAt.set(name, now);
    this.#counted.addReply(name, now);
    if (isOwner || this.#counted.replyCount >= 2) this.#accompaniedAt = now;
    this.#counted.dropOutlived(ring.names.length, isOwner);
  }

  #dropExpired(): void {
    for (const [name, verdictAt] of this.#counted.verdicts) {
      if (this.#time.now() < verdictAt + COUNTED_MS) return;
      if (this.#isLasting(verdictAt)) {
        // A living owner may have missed the question after the verdict.
        this.#askAll();
        return;
      }
      this.#counted.delete(name);
    }
  }

  /** See `MANY_OWNERS`. */
  #isLasting(verdictAt: number): boolean {
    // An owner that has stepped out is not in its own ring.
    const living = Math.max(1, this.#owners.ring.names.length);
    return living + this.#counted.verdicts.size >= MANY_OWNERS && this.#accompaniedAt < verdictAt;
  }
}
