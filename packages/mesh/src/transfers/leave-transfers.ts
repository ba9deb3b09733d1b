/**
 * Decides how long a leave waits for the transfers of the protocol machines, which run side by side. With a deadline, it waits until they
 * are done or have no receiver. Without one, it waits while their data arrives.
 */
import type { Transfer, ZoneScope } from "../model/extension.ts";
import type { ReplicaHandoff } from "./replica-handoff.ts";

type LeavingScope = ZoneScope & { readonly handoff: ReplicaHandoff | undefined };

export class LeaveTransfers {
  /** Whether the transfer of an extension was unfinished at the last review. */
  areOpen = false;
  readonly #scope: LeavingScope;
  #all: readonly Transfer[] = [];
  #isIntentSpread = false;

  constructor(scope: LeavingScope) {
    this.#scope = scope;
  }

  get hasDeadline(): boolean {
    return Number.isFinite(this.#scope.serf.leaveLimit.announceAt);
  }

  get leftBehind(): string[] {
    return this.#all.flatMap(({ leftBehind }) => leftBehind ?? []);
  }

  /** Begins the transfers of the extensions, or adds their latest data. */
  begin(now: number): void {
    this.#all = this.#scope.extensions.flatMap((extension) => extension.handOver?.(now) ?? []);
  }

  /** Returns the time from which the leave's limit for a wait without progress counts. */
  review(now: number): number {
    const { handoff } = this.#scope;
    this.areOpen = this.#all.filter((transfer) => transfer.review(now) !== "over").length > 0;
    if (this.hasDeadline && (this.areOpen || handoff?.isPending)) return now;
    return Math.max(handoff?.progressAt(now) ?? Number.NEGATIVE_INFINITY, ...this.#all.map((one) => one.progressAt));
  }

  /** To be asked once the intent is spread. Only then does this node know which members leave with it, and keep no copies. */
  mayLeave(now: number): boolean {
    if (!this.#isIntentSpread) this.begin(now);
    this.#isIntentSpread = true;
    const states = this.#all.map((transfer) => transfer.review(now));
    const waits = states.includes("moving") || (this.hasDeadline && states.includes("stuck"));
    return (this.#scope.handoff?.isOver(now) ?? true) && !waits;
  }
}
