/**
 * Formulas for timeouts and limits, equal to memberlist's (util.go, suspicion.go) and tested against results of the Go program.
 * The bases of the logarithms matter.
 */

/** Transmissions of one broadcast: `mult * ceil(log10(n + 1))` (util.go retransmitLimit). */
export function retransmitLimit(mult: number, n: number): number {
  return mult * Math.ceil(Math.log10(n + 1));
}

/** Shortest suspicion timeout for `n` members: ms (util.go suspicionTimeout). The scale is cut to three decimals, as in Go. */
export function suspicionMinMs(mult: number, n: number, probeIntervalMs: number): number {
  const scale = Math.max(1, Math.log10(Math.max(1, n)));
  return (mult * Math.trunc(1000 * scale) * probeIntervalMs) / 1000;
}

/**
 * Confirmations that shorten the suspicion timeout to its minimum: `mult - 2`, or 0 if there are fewer other members (state.go
 * suspectNode).
 */
export function confirmationsWanted(mult: number, n: number): number {
  const k = mult - 2;
  return n - 2 < k ? 0 : Math.max(0, k);
}

/** Suspicion timeout after `confirmations` of `wanted`: ms (suspicion.go remainingSuspicionTime; Lifeguard section IV-B). */
export function suspicionTotalMs(confirmations: number, wanted: number, minMs: number, maxMs: number): number {
  if (wanted < 1) return minMs;
  const fraction = Math.log(confirmations + 1) / Math.log(wanted + 1);
  return Math.max(minMs, Math.floor(maxMs - (maxMs - minMs) * fraction));
}

/** Shortest wait for an ack before the ping over TCP: ms. Acks of a busy process are often some tens of ms late. */
const minStreamDelayMs = 50;

/**
 * How long a probe waits for an ack before it pings over TCP: ms. A slow process waits longer.
 * @param timeoutMs the retransmission timeout (`round-trips.ts`)
 * @param score this node's health score
 */
export function streamDelayMs(timeoutMs: number, probeTimeoutMs: number, score: number): number {
  return Math.min(probeTimeoutMs, (score + 1) * Math.max(minStreamDelayMs, timeoutMs));
}

/** Factor on the push/pull interval: 1 up to 32 members, 2 up to 64, 3 up to 128, and so on (util.go pushPullScale). */
export function pushPullScale(n: number): number {
  return n <= 32 ? 1 : Math.ceil(Math.log2(n) - 5) + 1;
}
