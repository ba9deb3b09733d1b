/**
 * Verdicts of a node that does not catch up with its packets. A missing packet then proves nothing, so a ping over TCP decides.
 * Otherwise a pool whose members are all overloaded would never detect a failure.
 */
import type { Exchanges } from "./exchanges.ts";
import type { Shared } from "./shared.ts";

/** Duration of a backlog of packets from which TCP decides, and the time for an ack over TCP: in probe intervals. */
const backlogIntervals = 10;
const ackIntervals = 4;

export class StreamVerdicts {
  readonly #s: Shared;
  readonly #exchanges: Exchanges;
  /** The members with a ping under way. */
  readonly #open = new Set<string>();

  constructor(shared: Shared, exchanges: Exchanges) {
    this.#s = shared;
    this.#exchanges = exchanges;
  }

  get isNeeded(): boolean {
    const { lateness, config, now } = this.#s;
    return config.streamPings && lateness.unreadMs(now) > backlogIntervals * config.probeIntervalMs;
  }

  /** Calls `onSilent` if the member does not answer over TCP. */
  check(name: string, onSilent: () => void): void {
    const s = this.#s;
    const { lateness, config, now } = s;
    const member = s.members.get(name);
    if (!member || member.vsn[1]! < 3 || this.#open.has(name)) return;
    const timeoutMs = ackIntervals * config.probeIntervalMs + 2 * lateness.allowanceMs(now);
    this.#open.add(name);
    this.#exchanges.ping(member.endpoint, name, s.nextSeqNo(), timeoutMs, (failure) => {
      this.#open.delete(name);
      if (failure !== undefined && lateness.longestSince(now) < timeoutMs / 2) onSilent();
    });
  }
}
