/**
 * Checks that no running node stays dead, left or unknown in another node's list: within `reunionMs` after all faults
 * have ended (`bounds.ts`), all nodes must have found each other.
 */
import type { MemberView } from "@hearsay/core";
import type { Checker, CheckerContext, Watched } from "./checker.ts";

export class LastingDeaths implements Checker {
  readonly name = "lasting-deaths";
  readonly kind = "convergence";

  onLook(node: Watched, members: readonly MemberView[], context: CheckerContext): void {
    const { healedAt, now } = context;
    if (now < healedAt + context.bounds().reunionMs) return;
    const states = new Map(members.map((member) => [member.name, member.state]));
    for (const other of context.living()) {
      const state = states.get(other.name) ?? "unknown";
      if (state === "alive" || state === "suspect") continue;
      const afterMs = Math.round(now - healedAt);
      context.report(this, node.name, `${other.name} is ${state} here, ${afterMs} ms after healing`, other.name);
    }
  }
}
