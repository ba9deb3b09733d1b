/**
 * Checks that a suspect or dead member becomes alive again only with a higher incarnation, because only the member itself
 * may refute. `opinions.ts` describes the two exemptions.
 */
import type { Checker, CheckerContext, Step } from "./checker.ts";

const rank = { alive: 0, suspect: 1, dead: 2, left: 2 } as const;

export class Resurrections implements Checker {
  readonly name = "resurrections";
  readonly kind = "safety";

  onStep({ by, about, before, after, exemption }: Step, context: CheckerContext): void {
    if (before === undefined || exemption !== undefined) return;
    if (after.incarnation !== before.incarnation || rank[after.state] >= rank[before.state]) return;
    const { incarnation } = before;
    const message = `${about} went from ${before.state} to ${after.state} by the one incarnation ${incarnation}`;
    context.report(this, by.name, message, about);
  }
}
