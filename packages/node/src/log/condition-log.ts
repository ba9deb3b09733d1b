/**
 * Logs warnings about lasting conditions, such as blocked UDP or a clock that is off. A warning is repeated at most once a
 * minute, and a condition that concerns a thousand members does not log a thousand lines.
 */
import { RateLimiter } from "@hearsay/core";
import type { Logger } from "../api/api.ts";

/** The same warning about the same subject is not repeated within this time: ms. */
const REPEAT_MS = 60_000;
/** Number of subjects for which a condition is logged in that time. Further ones are counted, and logged at level debug. */
const MAX_SUBJECTS = 5;

interface Window {
  startedAt: number;
  logged: number;
  hidden: number;
}

export class ConditionLog {
  readonly #logger: Logger | undefined;
  readonly #now: () => number;
  readonly #limiter = new RateLimiter(REPEAT_MS);
  /** By condition; there are few. */
  readonly #windows = new Map<string, Window>();

  /** @param now monotonic ms */
  constructor(logger: Logger | undefined, now: () => number = () => performance.now()) {
    this.#logger = logger;
    this.#now = now;
  }

  /**
   * @param condition a fixed word, such as `udp-blocked`; becomes the field `condition` of the log line
   * @param subject the member, key or address concerned
   * @param message names the subject and the remedy
   */
  warn(condition: string, subject: string, fields: object, message: string): void {
    this.#write("warn", condition, subject, fields, message);
  }

  /** As `warn`, at level error: for failures of this node itself. */
  error(condition: string, subject: string, fields: object, message: string): void {
    this.#write("error", condition, subject, fields, message);
  }

  #write(level: "warn" | "error", condition: string, subject: string, fields: object, message: string): void {
    if (this.#logger === undefined) return;
    const now = this.#now();
    if (this.#limiter.take(`${condition} ${subject}`, now) === 0) return;
    const last = this.#windows.get(condition);
    let window = last;
    if (window === undefined || now - window.startedAt >= REPEAT_MS) {
      window = { startedAt: now, logged: 0, hidden: 0 };
      this.#windows.set(condition, window);
    }
    if (window.logged >= MAX_SUBJECTS) {
      window.hidden++;
      this.#logger.debug({ condition, ...fields }, message);
      return;
    }
    window.logged++;
    const hidden = last === window ? 0 : (last?.hidden ?? 0);
    const others = hidden === 0 ? "" : ` (${hidden} similar warnings were suppressed since the last one)`;
    this.#logger[level]({ condition, ...fields }, `${message}${others}`);
  }
}

export function duration(ms: number): string {
  return ms < 120_000 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms / 60_000)} min`;
}
