/**
 * The write quorum of a cache: while members are suspect or owners have failed, a write resolves only if this node reaches half of
 * the owners. A smaller side of a partition may end before it can report its writes. All times are monotonic ms.
 */

import type { Member } from "@hearsay/node/api/api";
import { MemberIndex } from "@hearsay/node/members/member-index";
import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { RingHost } from "../../ring/node/node-ring.ts";
import { WRITE_MS } from "./messages.ts";
import { listingOf, type Owners } from "./owners.ts";

/** A failed owner counts for this time. Higher values protect longer cuts, at the cost of more rejected writes after a loss of machines. */
export const COUNTED_MS = 90_000;
/** A reply from this long before a write proves that its sender is in reach. Verdicts take longer. */
const FRESH_MS = 1000;
/** Shortest time between two questions to one owner. */
const RETRY_MS = 100;

/** `unknown`: too few of the living owners have replied so far. */
type QuorumState = "reached" | "unknown" | "lacking";

export class Quorum {
  readonly #name: string;
  readonly #time: TimeSource;
  readonly #owners: Owners;
  /** Includes members that own no keys, because the other side's verdict can precede the first probe of an owner. */
  readonly #suspects: MemberIndex<Member, true>;
  /** The time of the verdict on each owner that has failed without proof of its end. */
  readonly #verdicts: MemberIndex<Member, number>;
  /** The owners with an open question. */
  readonly #asked = new Set<string>();

  constructor(host: RingHost, owners: Owners) {
    const { time } = host.node.scheduler;
    this.#name = host.name;
    this.#time = time;
    this.#owners = owners;
    this.#suspects = new MemberIndex<Member, true>(host.living, ({ state }) => state === "suspect" || undefined);
    const verdictOf = (member: Member) =>
      listingOf(member, owners.ring.id) && time.now() - (time.wallNow() - member.since.getTime());
    this.#verdicts = new MemberIndex<Member, number>(host.node, verdictOf, ["failed"]);
  }

  /** Judges a write that its owner has applied at this time. If the result is `unknown`, the silent owners are asked. */
  check(appliedAt: number): QuorumState {
    const failed = this.#countFailed();
    this.#suspects.update();
    if (failed === 0 && this.#suspects.values.size === 0) return "reached";
    const { ring } = this.#owners;
    ring.refresh();
    const half = (ring.names.length + failed) / 2;
    if (ring.names.length < half) return "lacking";
    const isSilent = (name: string) => name !== this.#name && this.#owners.repliedAt(name) < appliedAt - FRESH_MS;
    const silent = ring.names.filter(isSilent);
    if (ring.names.length - silent.length >= half) return "reached";
    for (const name of silent) void this.#ask(name);
    return "unknown";
  }

  #countFailed(): number {
    this.#verdicts.update();
    let count = 0;
    for (const at of this.#verdicts.values.values()) if (this.#time.now() < at + COUNTED_MS) count++;
    return count;
  }

  async #ask(name: string): Promise<void> {
    if (this.#asked.has(name)) return;
    const { send, leaving } = this.#owners;
    this.#asked.add(name);
    await send(name, { kind: "run", operations: [] }, WRITE_MS).catch(() => {});
    await pause(this.#time, RETRY_MS, leaving);
    this.#asked.delete(name);
  }
}
