/**
 * Checks that member lists converge. Within `agreementMs` after all faults have ended, all running nodes must list the
 * same members as alive, each with the incarnation, address and metadata that the member itself has. A layer above the
 * detector must agree. From then on nothing may change: there may not even be a new suspicion, once the suspicions from
 * before the end of the faults are resolved (`verdictsMs`).
 */
import { equalBytes, formatEndpoint, type MemberView } from "@hearsay/core";
import type { Checker, CheckerContext, Watched } from "./checker.ts";

export class Agreement implements Checker {
  readonly name = "agreement";
  readonly kind = "convergence";
  #truth = new Map<string, MemberView>();
  #truthAt = -1;
  #wrong: { node: string; about: string; what: string }[] = [];
  #agreedAt = Number.POSITIVE_INFINITY;

  /** When the nodes were first found to agree permanently: world ms; Infinity before. */
  get agreedAt(): number {
    return this.#agreedAt;
  }

  onLook(node: Watched, members: readonly MemberView[], context: CheckerContext): void {
    if (context.now < context.healedAt) return;
    if (this.#truthAt !== context.now) {
      this.#truthAt = context.now;
      this.#truth = new Map(context.living().map(({ name, swim }) => [name, swim.local()]));
    }
    let right = 0;
    for (const member of members) {
      const own = this.#truth.get(member.name);
      const what = difference(member, own);
      if (what !== undefined) this.#wrong.push({ node: node.name, about: member.name, what });
      else if (own) right++;
    }
    const statuses = node.statuses?.();
    if (statuses) {
      for (const [name, status] of statuses) {
        if ((status === "alive") !== this.#truth.has(name)) {
          this.#wrong.push({ node: node.name, about: name, what: `wrongly reported as ${status} to the layer above` });
        }
      }
    }
    if (right === this.#truth.size || this.#wrong.length > 0) return;
    const seen = new Set(members.map((member) => member.name));
    for (const name of this.#truth.keys()) {
      if (!seen.has(name)) this.#wrong.push({ node: node.name, about: name, what: "unknown here, but running" });
    }
  }

  onRound(context: CheckerContext): void {
    const { now, healedAt } = context;
    if (now < healedAt) return;
    const [first] = this.#wrong;
    const { verdictsMs, agreementMs } = context.bounds();
    if (first === undefined) {
      if (now >= healedAt + verdictsMs && this.#agreedAt === Number.POSITIVE_INFINITY) this.#agreedAt = now;
    } else if (this.#agreedAt !== Number.POSITIVE_INFINITY || now >= healedAt + agreementMs) {
      const when =
        this.#agreedAt === Number.POSITIVE_INFINITY
          ? `${Math.round(now - healedAt)} ms after healing`
          : `${Math.round(now - this.#agreedAt)} ms after all had agreed`;
      const others = this.#wrong.length - 1;
      const more = others > 0 ? `, and ${others} more` : "";
      context.report(this, first.node, `${first.about}: ${first.what}; ${when}${more}`, first.about);
    }
    this.#wrong = [];
  }
}

/** The error in a view, compared with the member's own data; undefined when they match. */
function difference(view: MemberView, own: MemberView | undefined): string | undefined {
  if (own === undefined)
    return view.state === "dead" || view.state === "left" ? undefined : `${view.state} here, but gone`;
  if (view.state !== "alive") return `${view.state} here, but running`;
  if (view.incarnation !== own.incarnation)
    return `incarnation ${view.incarnation} here, but ${own.incarnation} in its own view`;
  const here = formatEndpoint(view.endpoint);
  const there = formatEndpoint(own.endpoint);
  if (here !== there) return `at ${here} here, but at ${there} in its own view`;
  return equalBytes(view.meta, own.meta) ? undefined : "meta here differs from its own view";
}
