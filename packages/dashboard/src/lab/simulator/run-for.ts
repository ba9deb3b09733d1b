/**
 * Lets the virtual time of a session pass. It ends early when the story reaches a milestone: the page then shows the spread of the
 * news slowly, from its start.
 */
import type { Goal, Session } from "@hearsay/experiments/lab/index";

type Running = Pick<Session, "now" | "run" | "story">;

/** After each of them, the real time is checked. */
const steps = 16;

/** @param budgetMs real time, after which the rest waits for the next request */
export function runFor(running: Running, ms: number, budgetMs: number, goal?: Goal): void {
  const end = running.now + ms;
  const stop = performance.now() + budgetMs;
  const reached = milestonesOf(running);
  while (running.now < end && performance.now() < stop && milestonesOf(running) === reached && !goal?.isReached) {
    (goal ?? running).run(Math.min(ms / steps, end - running.now));
  }
}

function milestonesOf({ story }: Running): number {
  return story === undefined ? 0 : Object.keys(story.milestones).length;
}
