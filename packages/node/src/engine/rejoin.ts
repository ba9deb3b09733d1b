/**
 * Contacts the members of an earlier run, which the snapshot has recorded. `rejoin-plan.ts` decides when to contact which
 * member; this file does it with push/pulls. Unlike a join, such a push/pull announces no join intent, and the node receives
 * the user events that it has missed (as Serf, serf.go `handleRejoin`).
 */

import { type Endpoint, formatEndpoint } from "@hearsay/core";
import type { Logger } from "../api/api.ts";
import type { RememberedMember } from "../snapshot/state.ts";
import { within } from "../time/pause.ts";
import type { Scheduler, TimerHandle } from "../time/scheduler.ts";
import type { JoinFailure } from "./join-failure.ts";
import { type MembershipStatus, RejoinPlan } from "./rejoin-plan.ts";
import { StateTour } from "./state-tour.ts";

/** The next candidate is contacted if the last one has not answered within this time: ms. */
const nextCandidateMs = 500;

/** The members of an earlier run, and their present status. */
export interface RememberedPool {
  /** Members that were alive when the last run ended. */
  readonly members: readonly RememberedMember[];
  /**
   * Members that had failed when the last run ended. They can be alive in another part of the pool, for example if the network
   * failed before the power.
   */
  readonly failed: readonly RememberedMember[];
  /** The present status of a member of the earlier run. */
  statusOf(name: string): MembershipStatus;
  /** Removes a member from the snapshot. */
  forget(name: string): void;
}

interface RejoinerOptions {
  readonly pool: RememberedPool;
  /** This node's name. */
  readonly name: string;
  /** Addresses at which this node would contact itself. */
  ownAddresses(): ReadonlySet<string>;
  /** Members alive, this node included. */
  aliveCount(): number;
  /** Addresses of the living members, this node included. */
  living(): readonly Endpoint[];
  /** Push/pull. Resolves to the failure, or to undefined after a success. Rejects if the node is leaving or closed. */
  exchange(to: Endpoint): Promise<JoinFailure | undefined>;
  /** While other members are alive, missing members are given up after this time: ms. */
  readonly giveUpMs: number;
  readonly scheduler: Scheduler;
  /** Returns a number from 0 to below 1. */
  readonly random: () => number;
  readonly logger: Logger | undefined;
}

export class Rejoiner {
  /** Whether the earlier run had other members. */
  readonly hasMembers: boolean;
  readonly #options: RejoinerOptions;
  readonly #plan: RejoinPlan;
  readonly #timer: TimerHandle;
  readonly #tour: StateTour;
  readonly #tourTimer: TimerHandle;
  /** Whether no other member was alive at the last check. */
  #isAlone = true;
  #stopped = false;
  #isFirstRound = true;
  /** Whether a warning has been logged that no member answers. */
  #hasWarned = false;

  constructor(options: RejoinerOptions) {
    const { pool, giveUpMs, scheduler, random } = options;
    this.#tour = new StateTour(random);
    this.#options = options;
    this.#plan = new RejoinPlan({ ...pool, random, giveUpMs });
    const own = options.ownAddresses();
    this.hasMembers = [...pool.members, ...pool.failed].some(
      (one) => one.name !== options.name && !own.has(formatEndpoint(one)),
    );
    this.#timer = scheduler.add(() => void this.#round());
    this.#tourTimer = scheduler.add(() => void this.#visitNext());
  }

  /** Whether the first round has not ended yet. */
  get isFirstRound(): boolean {
    return this.#isFirstRound;
  }

  /** Begins the first round at once, in the background. */
  start(): void {
    void this.#round();
  }

  /** Called when a member has joined, or the last other member has gone. */
  onMembersChanged(): void {
    const wasAlone = this.#isAlone;
    this.#isAlone = this.#options.aliveCount() <= 1;
    if (this.#stopped || this.#isAlone || !this.hasMembers) return;
    const now = this.#options.scheduler.time.now();
    if (wasAlone) this.#tour.begin(now);
    else this.#tour.joined(now);
    this.#tourTimer.set(this.#tour.deadline);
  }

  /** Called when this node has a new address: more members may be reachable now. */
  catchUp(): void {
    if (this.#stopped) return;
    this.#plan.catchUp(this.#options.scheduler.time.now());
    this.#timer.set(this.#plan.deadline);
  }

  stop(): void {
    this.#stopped = true;
    this.#timer.close();
    this.#tourTimer.close();
  }

  async #round(): Promise<void> {
    const { pool, aliveCount, scheduler, logger } = this.#options;
    const plan = this.#plan;
    const { candidates, forgotten } = plan.begin(scheduler.time.now(), aliveCount(), this.#statuses());
    for (const { name, address, port } of forgotten) {
      logger?.debug(
        { member: name },
        `snapshot: ${name} ${formatEndpoint({ address, port })} is no longer expected back`,
      );
      pool.forget(name);
    }
    try {
      if (candidates.length > 0) await this.#contact(candidates);
    } catch (error) {
      // After a close or leave the error is expected. Any other error is logged, and the next round follows.
      if (!this.#stopped) logger?.warn({ err: error }, `snapshot: ${String(error)}`);
    }
    this.#isFirstRound = false;
    if (this.#stopped) return;
    plan.done(scheduler.time.now(), aliveCount());
    this.#timer.set(plan.deadline);
  }

  #statuses(): (member: RememberedMember) => MembershipStatus {
    const { pool, name: ownName } = this.#options;
    const own = this.#options.ownAddresses();
    const living = new Set(this.#options.living().map(formatEndpoint));
    return (member) => {
      if (member.name === ownName) return "member";
      const status = pool.statusOf(member.name);
      if (status !== "missing") return status;
      // The address belongs to a member that restarted under another name, or to this node, which was renamed.
      const at = formatEndpoint(member);
      return own.has(at) || living.has(at) ? "gone" : "missing";
    };
  }

  /**
   * Contacts one candidate after another until one has answered. The next one follows when the last one has failed or is slow.
   */
  async #contact(candidates: readonly RememberedMember[]): Promise<void> {
    const { aliveCount, scheduler } = this.#options;
    const wasAlone = aliveCount() <= 1;
    let resolveAnswer: (member: RememberedMember) => void;
    const answer = new Promise<RememberedMember>((resolve) => (resolveAnswer = resolve));
    const attempts: Promise<void>[] = [];
    for (const candidate of candidates) {
      const attempt = this.#attempt(candidate).then((isAnswered) => {
        if (isAnswered) resolveAnswer(candidate);
      });
      attempts.push(attempt);
      if (await within(scheduler.time, nextCandidateMs, Promise.race([answer, attempt]), () => {}, false)) break;
    }
    const answered = await Promise.race([answer, Promise.all(attempts).then(() => undefined)]);
    if (wasAlone) this.#report(answered, candidates.length);
  }

  async #attempt(candidate: RememberedMember): Promise<boolean> {
    const { exchange, logger } = this.#options;
    const { name, address, port } = candidate;
    const error = await exchange({ address, port });
    if (error === undefined) {
      this.#plan.answered(candidate);
      this.#tour.begin(this.#options.scheduler.time.now());
      this.#tourTimer.set(this.#tour.deadline);
    } else logger?.debug({ member: name }, `snapshot: ${name}: ${error.text}`);
    return error === undefined;
  }

  async #visitNext(): Promise<void> {
    const { scheduler, exchange, ownAddresses, living, logger } = this.#options;
    const own = ownAddresses();
    const others = () => living().filter((at) => !own.has(formatEndpoint(at)));
    const member = this.#tour.next(scheduler.time.now(), others);
    this.#tourTimer.set(this.#tour.deadline);
    if (!member) return;
    try {
      const error = await exchange(member);
      if (error !== undefined) logger?.debug({}, `state exchange failed after rejoining: ${error.text}`);
    } catch {
      // The node is leaving or closed.
    }
  }

  /** Logs the outcome of a round that began without other living members. */
  #report(answered: RememberedMember | undefined, tried: number): void {
    const { aliveCount, logger } = this.#options;
    if (answered) {
      this.#hasWarned = false;
      const { name } = answered;
      const at = formatEndpoint(answered);
      logger?.info({ member: name, address: at }, `rejoined the pool via ${name} ${at}, from the snapshot`);
    } else if (!this.#hasWarned && aliveCount() <= 1) {
      this.#hasWarned = true;
      const { missingCount } = this.#plan;
      const which =
        tried < missingCount ? `${tried} members tried out of ${missingCount} in` : `${missingCount} members in`;
      logger?.warn({ tried }, `none of the ${which} the snapshot can be reached`);
    }
  }
}
