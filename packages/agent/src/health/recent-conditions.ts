/**
 * The conditions that an agent has logged recently, as reasons of its health. `ConditionLog` repeats the line of a lasting
 * condition about once a minute, so a condition that is no longer logged has ended.
 */
import type { HealthReason } from "@hearsay/node/api/api";

/** A condition counts as present for this time after its last log line: ms. */
const RECENT_MS = 180_000;

/**
 * The conditions of this agent and its machine. The others concern other members, clients or single calls, or their messages
 * quote the commands of event handlers.
 */
const OWN_CONDITIONS = [
  "accused",
  "udp-blocked",
  "send-failed",
  "socket",
  "address-gone",
  "address-loopback",
  "clients-full",
  "clients-failed",
];

export class RecentConditions {
  /** The conditions that count. Features add theirs: see `AgentPart.conditions`. */
  readonly own = [...OWN_CONDITIONS];
  readonly #now: () => number;
  /** The latest line of each condition. */
  readonly #latest = new Map<string, { readonly at: number; readonly message: string }>();

  /** @param now monotonic ms */
  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** @param fields the fields of a log line; its field `condition` names the condition */
  note(fields: object, message: string): void {
    const condition = "condition" in fields ? fields.condition : undefined;
    if (typeof condition !== "string" || !this.own.includes(condition)) return;
    this.#latest.set(condition, { at: this.#now(), message });
  }

  reasons(): HealthReason[] {
    const now = this.#now();
    const recent = [...this.#latest].filter(([, { at }]) => now - at <= RECENT_MS);
    return recent.map(([code, { message }]) => ({ code, severity: "warning", message }));
  }
}
