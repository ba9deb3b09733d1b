/** The health of an agent: its node's health, with the failures of the agent, the warnings in its log, and jumps of the clock. */
import type { BaseNode, Health, HealthReason, Logger } from "@hearsay/node/api/api";
import { verdict } from "@hearsay/node/health/health";
import { warnOfLastingReasons } from "@hearsay/node/log/lasting-reasons";
import { systemTime } from "@hearsay/node/time/scheduler";
import { ClockJumps } from "./clock-jumps.ts";
import type { RecentConditions } from "./recent-conditions.ts";

export class HealthWatch {
  readonly #node: BaseNode;
  readonly #conditions: RecentConditions;
  readonly #clock = new ClockJumps();
  #failure: HealthReason | undefined;

  constructor(node: BaseNode, conditions: RecentConditions) {
    this.#node = node;
    this.#conditions = conditions;
  }

  /** The node warns of its own reasons, and the agent's other reasons come from warnings in its log. */
  warnOfClockJumps(logger: Logger, ended: AbortSignal): void {
    const reasons = () => this.#clock.reasons();
    warnOfLastingReasons({ name: this.#node.name, time: systemTime, logger, reasons }, ended);
  }

  /** Called when the agent cannot continue. Its process is about to end. */
  onFailure(message: string): void {
    this.#failure ??= { code: "failed", severity: "not-live", message: `the agent has failed: ${message}` };
  }

  health(): Health {
    const { reasons } = this.#node.health();
    const own = this.#failure === undefined ? reasons : [this.#failure];
    return verdict([...own, ...this.#conditions.reasons(), ...this.#clock.reasons()]);
  }
}
