/**
 * Detects that failed owners may have confirmed writes that they will never report, because they were replaced or removed.
 * That is possible only where `Quorum` has not stopped them: with half of the owners, or in a long absence, except for a single
 * owner among many. All times are monotonic ms.
 */

import type { Member } from "@hearsay/node/api/api";
import type { MemberIndex } from "@hearsay/node/members/member-index";
import type { RingHost } from "../../ring/node/node-ring.ts";
import { RETURN_MS } from "../../ring/protocol/limits.ts";
import { COUNTED_MS, type FailedOwners, MANY_OWNERS } from "./failed-owners.ts";
import { type Listing, listedPeers, type Owners } from "./owners.ts";

/** An owner confirms writes again after this absence. The margin allows for its verdicts to precede this node's verdicts. */
const LONG_MS = COUNTED_MS - 30_000;

/** The failure of an owner, without proof of its end. */
interface Absence {
  readonly term: string;
  readonly processId: string | undefined;
  readonly failedAt: number;
  /** Half of the owners have been absent together. */
  hadQuorum: boolean;
  /** The owner confirms no write however long it is absent: see `MANY_OWNERS`. */
  isAlone: boolean;
  /** Since when the name is alive in another term. Its process id follows a round trip later. */
  returnedAt?: number;
}

const mayHaveWritten = ({ hadQuorum, isAlone, failedAt }: Absence, until: number) =>
  hadQuorum || (!isAlone && until > failedAt + LONG_MS);

export class LostWrites {
  readonly #host: RingHost;
  readonly #owners: Owners;
  readonly #failed: FailedOwners;
  readonly #onOutdated: () => void;
  readonly #listed: MemberIndex<Member, Listing>;
  readonly #absences = new Map<string, Absence>();

  /** @param onOutdated called if any entry may be older than a lost write */
  constructor(host: RingHost, owners: Owners, failed: FailedOwners, onOutdated: () => void) {
    this.#host = host;
    this.#owners = owners;
    this.#failed = failed;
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
    this.#owners.ring.refresh();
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
    const heardAt = this.#failed.heardAt(name);
    // Two owners may be on one side, unless one has replied after the other's verdict.
    const companions = [...this.#absences.values()].filter(
      (other) => other.returnedAt === undefined && heardAt < other.failedAt,
    );
    for (const companion of companions) companion.isAlone = false;
    const remaining = this.#owners.ring.names.length;
    const isAlone = companions.length === 0 && remaining + 1 >= MANY_OWNERS;
    this.#absences.set(name, { term, processId, failedAt, hadQuorum: false, isAlone });
  }

  #noteQuorum(now: number): void {
    const living = [...this.#listed.values.values()].filter(({ hasFailed }) => !hasFailed).length + 1;
    const verdicts = this.#failed.counted();
    const counted = [...this.#absences].filter(
      ([name, { failedAt }]) => verdicts.has(name) && now < failedAt + COUNTED_MS,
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
