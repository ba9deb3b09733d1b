/**
 * Detects that failed owners may have confirmed writes that they will never report, because they were replaced or removed.
 * That is possible only where `Quorum` has not stopped them: with half of the owners, or in a long absence. All times are monotonic ms.
 */

import type { Member } from "@hearsay/node/api/api";
import type { MemberIndex } from "@hearsay/node/members/member-index";
import type { RingHost } from "../../ring/node/node-ring.ts";
import { RETURN_MS } from "../../ring/protocol/limits.ts";
import { type Listing, listedPeers, type Owners } from "./owners.ts";
import { COUNTED_MS } from "./quorum.ts";

/** An owner confirms writes again after this absence. The margin allows for its verdicts to precede this node's verdicts. */
const LONG_MS = COUNTED_MS - 30_000;

/** The failure of an owner, without proof of its end. */
interface Absence {
  readonly term: string;
  readonly processId: string | undefined;
  readonly failedAt: number;
  /** Half of the owners have been absent together. */
  hadQuorum: boolean;
  /** Since when the name is alive in another term. Its process id follows a round trip later. */
  returnedAt?: number;
}

const mayHaveWritten = ({ hadQuorum, failedAt }: Absence, until: number) => hadQuorum || until > failedAt + LONG_MS;

export class LostWrites {
  readonly #host: RingHost;
  readonly #onOutdated: () => void;
  readonly #listed: MemberIndex<Member, Listing>;
  readonly #absences = new Map<string, Absence>();

  /** @param onOutdated called if any entry may be older than a lost write */
  constructor(host: RingHost, owners: Owners, onOutdated: () => void) {
    this.#host = host;
    this.#onOutdated = onOutdated;
    this.#listed = listedPeers(host, owners.ring.id);
    owners.ring.on("change", () => this.follow());
  }

  /** Whether an owner that may have confirmed writes is back, and may still turn out to be a new process. */
  get isInDoubt(): boolean {
    this.follow();
    const now = this.#host.node.scheduler.time.now();
    return [...this.#absences.values()].some((absence) => {
      const { returnedAt } = absence;
      return returnedAt !== undefined && now < returnedAt + RETURN_MS && mayHaveWritten(absence, returnedAt);
    });
  }

  /** Catches up with the member list. */
  follow(): void {
    if (this.#listed.isCurrent) return;
    const now = this.#host.node.scheduler.time.now();
    let hasVerdict = false;
    let hasNewcomer = false;
    for (const { name, before, after } of this.#listed.update()) {
      if (after?.hasFailed && !before?.hasFailed) {
        hasVerdict = true;
        this.#noteFailure(name, after.term, now);
      } else if (after && !before && !this.#absences.has(name)) hasNewcomer = true;
    }
    if (hasVerdict) this.#noteQuorum(now);
    if (hasNewcomer) this.#onNewcomer(now);
    for (const [name, absence] of this.#absences) this.#review(name, absence, now);
  }

  #noteFailure(name: string, term: string, failedAt: number): void {
    const { processId } = this.#host.node.member(name)!;
    this.#absences.set(name, { term, processId, failedAt, hadQuorum: false });
  }

  #noteQuorum(now: number): void {
    const living = [...this.#listed.values.values()].filter(({ hasFailed }) => !hasFailed).length + 1;
    const counted = [...this.#absences].filter(
      ([name, { failedAt }]) => this.#listed.values.get(name)?.hasFailed && now < failedAt + COUNTED_MS,
    );
    if (counted.length >= living) for (const [, absence] of counted) absence.hadQuorum = true;
  }

  /** A newcomer may replace an absent owner under another name. */
  #onNewcomer(now: number): void {
    const replaced = [...this.#absences].filter(
      ([name, { hadQuorum }]) => hadQuorum && !this.#host.living.member(name),
    );
    if (replaced.length === 0) return;
    this.#onOutdated();
    for (const [, absence] of replaced) absence.hadQuorum = false;
    this.#noteQuorum(now);
  }

  /** A process that returns reports its writes in the hand-over, also if it has begun another term. */
  #review(name: string, absence: Absence, now: number): void {
    const status = this.#host.node.member(name)?.status;
    if (absence.hadQuorum && (status === undefined || status === "left")) {
      absence.hadQuorum = false;
      this.#onOutdated();
    }
    if (status === undefined) return void this.#absences.delete(name);
    const member = this.#host.living.member(name);
    if (!member) return;
    absence.returnedAt ??= now;
    const isSameTerm = this.#listed.values.get(name)?.term === absence.term;
    const hasRestarted = !isSameTerm && (absence.processId === undefined || member.processId !== absence.processId);
    if (hasRestarted && mayHaveWritten(absence, absence.returnedAt)) this.#onOutdated();
    if (isSameTerm || hasRestarted || now >= absence.returnedAt + RETURN_MS) this.#absences.delete(name);
  }
}
