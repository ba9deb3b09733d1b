/**
 * Timer slack for idle nodes. A wake-up costs a node more than the work it then does. So a round of anti-entropy may be
 * deferred to share the wake-up of a packet or probe. The number of rounds stays the same, since the next interval
 * counts from when this round was due.
 */

/** How late a round may be, as a share of its interval. */
export const roundSlack = 0.4;

/** Start of the next interval: the due time if the timer fired within the slack, else now. */
export function intervalStart(dueAt: number, now: number, slackMs: number): number {
  return now - dueAt <= slackMs ? dueAt : now;
}
