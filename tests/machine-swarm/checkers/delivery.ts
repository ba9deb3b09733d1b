/**
 * Checks that broadcasts reach all connected members. Gossip is probabilistic: with `m` transmissions by each holder, a
 * given member misses a message with probability `e^-m`. The checker therefore counts missed messages, and reports a
 * violation when one member or the whole pool has missed more than chance explains in all but one of 10^9 runs. With
 * default settings and a dozen messages, this allows a few misses in a large pool and none where `m` is large.
 */
import type { SwimEvent } from "@hearsay/core";
import { transmitLimit } from "./bounds.ts";
import type { Checker, CheckerContext, Watched } from "./checker.ts";

interface Message {
  readonly from: Watched;
  readonly sentAt: number;
  readonly missing: Set<Watched>;
}

/** Probability that counts as impossible. It is this low because the test runs continuously. */
const never = 1e-9;

export class Delivery implements Checker {
  readonly name = "delivery";
  readonly kind = "convergence";
  readonly #messages = new Map<string, Message>();
  #judged = false;

  /** Expects the message at all running nodes from now on. They must be connected, and must forward it. */
  expect(payload: Uint8Array, from: Watched, context: CheckerContext): void {
    const missing = new Set(context.living().filter((node) => node !== from));
    this.#messages.set(keyOf(payload), { from, sentAt: context.now, missing });
    this.#judged = false;
  }

  /** Whether every message has reached every node. */
  get complete(): boolean {
    for (const { missing } of this.#messages.values()) if (missing.size > 0) return false;
    return true;
  }

  onEvent(node: Watched, event: SwimEvent): void {
    if (event.type === "user-message") this.#messages.get(keyOf(event.payload))?.missing.delete(node);
  }

  onRound(context: CheckerContext): void {
    if (this.#judged || this.#messages.size === 0) return;
    let last = 0;
    for (const { sentAt } of this.#messages.values()) last = Math.max(last, sentAt);
    if (this.complete || context.now >= last + context.bounds().spreadMs) {
      this.#judged = true;
      this.#judge(context);
    }
  }

  #judge(context: CheckerContext): void {
    const count = this.#messages.size;
    const perNode = new Map<Watched, number>();
    let missed = 0;
    let expected = 0;
    for (const { missing, from } of this.#messages.values()) {
      const { aliveCount, memberCount } = from.swim;
      const mean = aliveCount * Math.exp(-transmitLimit(context.config, memberCount));
      expected += mean;
      if (missing.size > quantile(mean)) {
        const message = `one of its broadcasts never reached ${missing.size} members; chance explains ${quantile(mean)}`;
        context.report(this, from.name, message);
      }
      missed += missing.size;
      for (const node of missing) perNode.set(node, (perNode.get(node) ?? 0) + 1);
    }
    const allowedEach = quantile(expected / Math.max(1, context.living().length));
    for (const [node, misses] of perNode) {
      if (misses <= allowedEach) continue;
      context.report(this, node.name, `${misses} of ${count} broadcasts never arrived; chance explains ${allowedEach}`);
    }
    const allowed = quantile(expected);
    if (missed > allowed) {
      const node = [...perNode].sort((a, b) => b[1] - a[1])[0]![0];
      const message = `${missed} times one of ${count} broadcasts never reached a member; chance explains ${allowed}`;
      context.report(this, node.name, message);
    }
  }
}

/** The smallest number that a Poisson variable exceeds with a probability below `never`. */
function quantile(mean: number): number {
  let term = Math.exp(-mean);
  let below = term;
  for (let k = 0; ; k++) {
    if (1 - below < never || k > 10_000) return k;
    term *= mean / (k + 1);
    below += term;
  }
}

function keyOf(payload: Uint8Array): string {
  return payload.join(",");
}
