/**
 * Partial refusal: a member refuses this node, while other members may accept it. For example, only members that have restarted accept a
 * new key for a known name. Any peer can forge a refusal, so the node asks that member for its entry, until the member lists the node.
 */
import { isEntryOf } from "@hearsay/mesh/acceptance";
import type { Extension, ZoneScope } from "@hearsay/mesh/model/extension";
import type { RefusalReason } from "@hearsay/mesh/model/types";
import type { IdentityEvent } from "./types.ts";

/** Time before each question: ms. */
const askEveryMs = 15_000;

interface Refusal {
  readonly by: string;
  readonly reason: RefusalReason;
}

export class PartialRefusal implements Extension {
  readonly #scope: ZoneScope;
  /** One member at a time suffices, because members repeat their refusals. */
  #hint: Refusal | undefined;
  #confirmed: Refusal | undefined;
  #askAt = Number.POSITIVE_INFINITY;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
  }

  /** The refusal of a living member whose last answer did not list this node. */
  get confirmed(): Refusal | undefined {
    return this.#confirmed;
  }

  onHint(hint: Refusal, now: number): void {
    if (this.#hint) return;
    this.#hint = hint;
    this.#askAt = now + askEveryMs;
  }

  nextDeadline(): number {
    return this.#askAt;
  }

  handleTimeout(now: number): void {
    const hint = this.#hint;
    if (!hint || now < this.#askAt) return;
    const { swim } = this.#scope.serf;
    const member = swim.member(hint.by);
    if (member?.state !== "alive" && member?.state !== "suspect") {
      this.#conclude(undefined);
      return;
    }
    this.#askAt = now + askEveryMs;
    swim.askForOwnEntry(member.endpoint, now, (own) => {
      // Silence changes no verdict.
      if (own === undefined || hint !== this.#hint) return;
      this.#conclude(own && isEntryOf(swim, own) ? undefined : hint);
    });
  }

  #conclude(refusal: Refusal | undefined): void {
    this.#hint = refusal;
    if (!refusal) this.#askAt = Number.POSITIVE_INFINITY;
    if (refusal === this.#confirmed) return;
    this.#confirmed = refusal;
    this.#scope.emit<IdentityEvent>({ type: "partial-refusal" });
  }
}
