/**
 * Whom a member or gateway obeys. Without stated operators, it obeys every member only in a pool that is entirely on loopback:
 * a member on all addresses passes on the plans of other machines, also to members that are bound to loopback.
 */

import type { HealthReason, Logger } from "@hearsay/node/api/api";
import { ConditionLog } from "@hearsay/node/log/condition-log";
import type { WarningCode } from "@hearsay/node/log/process-warning";
import { isLoopback } from "@hearsay/node/network/advertise";
import { OPERATOR_REMEDIES, type WithRollouts } from "./option-checks.ts";

interface ObeyingNode {
  /** Test pools count as loopback. */
  readonly isSimulated: boolean;
  settings(): WithRollouts;
  /** Whether the node applies versions or passes them on. Other nodes show and change all roll-outs. */
  takesPart(): boolean;
  readonly logger: Logger | undefined;
  /** Emits a process warning, unless the program has a logger. */
  warn(code: WarningCode, message: string): void;
}

export class ObeyedOperators {
  readonly #node: ObeyingNode;
  /** The address of the first member beyond loopback. It is kept after that member has gone, because its plans remain. */
  #remote: string | undefined;
  #hasWarned = false;

  constructor(node: ObeyingNode) {
    this.#node = node;
  }

  /** Undefined: any member is obeyed. */
  get list(): readonly string[] | undefined {
    return this.#obeysNobody ? [] : this.#node.settings().rolloutOperators;
  }

  /** Whether `onMember` can still have an effect. */
  get isWatching(): boolean {
    return this.#remote === undefined && !this.#node.isSimulated;
  }

  /** Returns whether this is the first member beyond loopback. */
  onMember(address: string): boolean {
    if (!this.isWatching || isLoopback(address)) return false;
    this.#remote = address;
    this.review();
    return true;
  }

  get reasons(): readonly HealthReason[] {
    if (!this.#obeysNobody) return [];
    const problem = `a member of its pool is beyond loopback (${this.#remote}), and rolloutOperators (-rollout-operator) is not set`;
    const message = `this node is ignoring all roll-outs: ${problem}; ${OPERATOR_REMEDIES}`;
    return [{ code: "no-operators", severity: "warning", message }];
  }

  /** To be called when the settings have changed, or the node has begun to take part. */
  review(): void {
    const [reason] = this.reasons;
    if (this.#hasWarned || !reason) return;
    this.#hasWarned = true;
    new ConditionLog(this.#node.logger).warn("no-operators", "", { address: this.#remote }, reason.message);
    this.#node.warn("HEARSAY_NO_OPERATORS", reason.message);
  }

  get #obeysNobody(): boolean {
    return this.#remote !== undefined && !this.#node.settings().areOperatorsStated && this.#node.takesPart();
  }
}
