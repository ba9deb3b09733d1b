/**
 * The time limit of a stream that may be long: it starts anew whenever a step of 16 KiB has passed. A message of any size thus crosses
 * a thin link, while a peer that is silent, or only trickles bytes, loses its stream. All drivers follow this rule.
 */

export const streamStepBytes = 16 * 1024;
/** The rate at which a send buffer is expected to empty at least: 128 kbit/s. */
const drainBytesPerMs = 16;
/** Linux accepts further bytes when a third of the send buffer is free, so the whole buffer takes three such waits. */
const drainTimeouts = 3;
const longestTimerMs = 2 ** 31 - 1;

export class StreamProgress {
  #bytes = 0;

  /** Adds bytes that were read or written. Returns whether they complete a step. */
  add(bytes: number): boolean {
    const sum = this.#bytes + bytes;
    this.#bytes = sum % streamStepBytes;
    return sum >= streamStepBytes;
  }
}

/** Time limit for the start of a reply, from the last write of a long request: ms. A process cannot see its send buffer empty. */
export function replyTimeoutMs(requestBytes: number, timeoutMs: number): number {
  return Math.min(timeoutMs + requestBytes / drainBytesPerMs, (1 + drainTimeouts) * timeoutMs, longestTimerMs);
}
