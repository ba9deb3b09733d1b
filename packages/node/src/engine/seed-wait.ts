/**
 * The wait of a node that is among its own seeds, before it begins a new pool. A restarted seed cannot tell a first start from a
 * restart, and may know no other member. Its pool looks for it (`seeds.ts`), so the wait lasts as long as that search needs.
 */

import { type Endpoint, formatEndpoint, type Swim } from "@hearsay/core";
import { Alarm } from "../time/alarm.ts";
import type { TimeSource } from "../time/scheduler.ts";
import type { JoinTargets } from "./join-targets.ts";
import { RETRY_MS } from "./seeds.ts";

/** The longest pause between two attempts of a member, and a second for its connection: ms. */
const SEED_WAIT_MS = RETRY_MS + 1000;

export class SeedWait {
  readonly #time: TimeSource;
  readonly #swim: Pick<Swim, "aliveCount">;
  readonly #onEnd: () => void;
  readonly #alarm: Alarm;
  /** How this node has found itself among its seeds. A node waits only once. */
  #foundBy: "address" | "alias" | undefined;
  /** The addresses of the seeds in the latest round, as text. */
  #seeds: ReadonlySet<string> = new Set();

  constructor(time: TimeSource, swim: Pick<Swim, "aliveCount">, onEnd: () => void) {
    this.#time = time;
    this.#swim = swim;
    this.#onEnd = onEnd;
    this.#alarm = new Alarm(time);
  }

  get isRunning(): boolean {
    return this.#alarm.isSet;
  }

  /** Whether the member at this address has to wait with this node. Another seed has a wait of its own. */
  holdsBack(member: Endpoint): boolean {
    return this.isRunning && !this.#seeds.has(formatEndpoint(member));
  }

  /** Called when a round has the addresses of the seeds. @param leadsHere one of them is this node's address */
  onResolved(round: JoinTargets, leadsHere: boolean): void {
    this.#seeds = round.found;
    if (leadsHere) this.#begin(round, "address");
  }

  /** Called when the first seed has answered. If this node is still alone, it has reached itself, as through a NAT. */
  onAnswered(round: JoinTargets): void {
    if (this.#swim.aliveCount <= 1) this.#begin(round, "alias");
  }

  /** What looked like an alias may be a member that had to prove its identity first, so any member ends that wait. */
  onMemberJoined(): void {
    if (this.#foundBy === "alias" && this.#swim.aliveCount > 1) this.stop();
  }

  stop(): void {
    this.#alarm.clear();
  }

  #begin(round: JoinTargets, foundBy: "address" | "alias"): void {
    // Several seeds on loopback, such as the port range of a laptop, are taken for the addresses of all members.
    if (this.#foundBy || (round.isOnLoopback && round.found.size > 1)) return;
    this.#foundBy = foundBy;
    const endsAt = this.#time.now() + SEED_WAIT_MS;
    // A process that wakes late has not read the connections of its pool yet, and some of them may have timed out.
    const makeUpForPause = () => {
      const lateMs = Math.max(0, this.#time.now() - endsAt);
      this.#alarm.set(Math.min(lateMs, SEED_WAIT_MS), this.#onEnd);
    };
    this.#alarm.set(SEED_WAIT_MS, makeUpForPause);
  }
}
