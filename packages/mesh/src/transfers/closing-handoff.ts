/**
 * Hands over the replicated data of a node that closes without a leave. Nothing tells the members of the close, and some of them may
 * have just ended. So the node asks several at once, and gives up soon if none shows a sign of life.
 */
import type { Lateness } from "@hearsay/core";
import type { HeldData } from "../model/extension.ts";
import type { CapablePeer } from "../peers/capable-peers.ts";
import type { Heirs } from "./heirs.ts";
import { maxAsked, ReplicaHandoff } from "./replica-handoff.ts";
import { stalledMs } from "./transfer-progress.ts";

/** The wait for a silent member, beyond `silentRoundTrips`: ms. */
const silentMs = 250;
const silentRoundTrips = 3;
/** The wait for a member that runs but does not answer, whose distance is unknown, or that is not listed yet: ms. */
const uncertainMs = 2000;
/** Longest handover, even with progress: ms. */
const longestMs = 20_000;
/** The members get trial connections if the handover takes longer than this: ms. */
const dialAfterMs = 10;

/** "alone": no other member stays. "unconfirmed": one may stay, but none has confirmed the data. */
export type CloseOutcome = "running" | "done" | "alone" | "unconfirmed";

export class ClosingHandoff {
  /** To be driven as in a leave. */
  readonly handoff: ReplicaHandoff;
  readonly #heirs: Heirs;
  readonly #startedAt: number;
  /** The results of the trial connections, by member. */
  readonly #processes = new Map<string, "unknown" | "running" | "ended">();

  /** Sends the first requests. */
  constructor(data: readonly HeldData[], heirs: Heirs, lateness: Lateness, now: number) {
    this.#heirs = heirs;
    this.#startedAt = now;
    this.handoff = new ReplicaHandoff(data, { ...heirs, living: () => this.#staying() }, lateness, "several");
    this.handoff.start(now);
  }

  /** To be polled within a call of the scope. */
  outcome(now: number): CloseOutcome {
    const { handoff } = this;
    const waitedMs = now - this.#startedAt;
    const isOver = handoff.isOver(now) || waitedMs >= longestMs;
    if (!isOver && waitedMs >= dialAfterMs) this.#dialSilent();
    if (handoff.isDone) return isOver ? "done" : "running";
    if (!handoff.hasPeer) return this.#outcomeWithoutHeir(waitedMs);
    const timeoutMs = Math.max(...this.#asked().map(({ name }) => this.#timeoutMs(name)));
    return isOver || now >= handoff.progressAt(now) + timeoutMs ? "unconfirmed" : "running";
  }

  #outcomeWithoutHeir(waitedMs: number): CloseOutcome {
    if (this.#heirs.living().length > 0 || !this.#heirs.areExpected()) return "alone";
    return waitedMs < uncertainMs ? "running" : "unconfirmed";
  }

  /** A firewall may refuse connections to a member that answers packets. */
  #staying(): readonly CapablePeer[] {
    const { handoff } = this;
    const hasEnded = (name: string) => this.#processes.get(name) === "ended" && !handoff.hasAnswered(name);
    return this.#heirs.living().filter(({ name }) => !hasEnded(name) && !handoff.isAvoided(name));
  }

  /** The members whose signs of life decide the length of the wait. */
  #asked(): readonly CapablePeer[] {
    return this.#staying().filter(({ name }, i) => i < maxAsked || this.handoff.hasAnswered(name));
  }

  #dialSilent(): void {
    for (const { name } of this.#asked()) {
      if (this.#processes.has(name) || this.handoff.hasAnswered(name)) continue;
      this.#processes.set(name, "unknown");
      this.#heirs.dial(name, (isRunning) => this.#processes.set(name, isRunning ? "running" : "ended"));
    }
  }

  /** How long this member may take from one sign of progress to the next: ms. */
  #timeoutMs(name: string): number {
    const roundTripMs = this.#heirs.roundTripMs(name);
    const timeoutMs = roundTripMs === undefined ? uncertainMs : silentMs + silentRoundTrips * roundTripMs;
    if (this.handoff.hasAnswered(name)) return Math.max(stalledMs, timeoutMs);
    return this.#processes.get(name) === "running" ? Math.max(uncertainMs, timeoutMs) : timeoutMs;
  }
}
