/**
 * Sends a node's last writes at `process.exit()` or an uncaught exception, when the event loop has ended (`mesh/src/exit/`).
 *
 * This relies on `dgram` handing a packet to the kernel within `send`, which Node.js does not document.
 * `sendAtOnce` detects a delay, and `interop/state/last-writes.full.alone.test.ts` checks the supported versions.
 */
import { type ExitScope, exitQueuesOf } from "@hearsay/mesh/exit/exit-queue";
import { atExit, emitWarning, isAfterExitTasks, onceAtExit, runExitTasks } from "../log/process-warning.ts";
import { processTime } from "../time/process-time.ts";

/** All nodes of a process together send for at most this time: ms. With `REPORT_MS`, an exit stays below 200 ms. */
const SENDING_MS = 170;
/** The further time in which a worker thread has to report: ms. */
export const REPORT_MS = 20;
/** The packets that leave at once, and the pause before each further one. A receiver's buffer holds about 180 by Linux's default. */
const BURST_PACKETS = 16;
const PACKET_MS = 1;

/** The number of writes that have not left. "unknown": the sending has failed, or the worker thread has not reported in time. */
export type Unsent = number | "unknown";

/** `until` is the end of the sending, by `processTime`. */
export interface ExitPort {
  /** Lets a worker thread begin to send. All threads begin before the main thread sends or waits, so they share the time. */
  beginExit?(until: number): void;
  /** Sends the last writes, or waits for the worker thread to send them. */
  sendAtExit(until: number): Unsent;
}

/** By `processTime`. Set when the exit has begun. */
let sendingEndsAt: number | undefined;
let hasLateWrites = false;
/** The names of the nodes that have warned. */
const warned = new Set<string>();

/** Has the port send at the exit, and warns of the writes that it leaves. Returns a function that cancels this. */
export function sendAtExit(name: string, port: ExitPort): () => void {
  const begin = () => {
    const until = (sendingEndsAt ??= processTime() + SENDING_MS);
    port.beginExit?.(until);
    onceAtExit(() => finish(until));
  };
  const finish = (until: number) => {
    let unsent: Unsent = "unknown";
    try {
      unsent = port.sendAtExit(until);
    } catch {
      // The exit may have begun within the machine, such as in a logger. An exception would change the exit code.
    }
    warnOfUnsent(name, unsent);
  };
  // A task that is added during the exit runs last, after the logs of the state file: an addition must not leave before it is logged.
  return atExit(() => onceAtExit(begin));
}

/**
 * To be called after each write. Logs and sends the write if it comes from a listener of `exit` that runs after the node's own.
 * Such writes share a further `SENDING_MS`. The node's listener cannot simply come last: an earlier one may throw, or end the process.
 */
export function sendIfExiting(name: string): void {
  if (!isAfterExitTasks()) return;
  if (!hasLateWrites) sendingEndsAt = processTime() + SENDING_MS;
  hasLateWrites = true;
  if (processTime() < sendingEndsAt!) runExitTasks();
  else warnOfUnsent(name, "unknown");
}

/** Warns also with a logger, which may write asynchronously. */
function warnOfUnsent(name: string, unsent: Unsent): void {
  if (unsent === 0 || warned.has(name)) return;
  warned.add(name);
  emitWarning(
    "HEARSAY_NOT_HANDED_OVER",
    `${JSON.stringify(name)} has exited, and could not send ${unsent === "unknown" ? "an unknown number" : unsent} of its latest writes, which may be lost; await node.leave() before the process exits`,
  );
}

/**
 * Sends the packets of all kinds of data in turns, so that a burst of one kind leaves time for the others. Returns the number of unsent writes.
 * @param flush sends the packets that the machines hold. False: a socket takes no more
 */
export function sendLastWrites(scopes: readonly ExitScope[], flush: () => boolean, now: number, until: number): number {
  const queues = new Set(scopes.flatMap((scope) => exitQueuesOf(scope, now)));
  const startedAt = processTime();
  const neverNotified = new Int32Array(new SharedArrayBuffer(4));
  let unsent = 0;
  for (const { count } of queues) unsent += count;
  for (let packets = 0; queues.size > 0; ) {
    for (const queue of queues) {
      const step = queue.steps.next();
      if (step.done) {
        queues.delete(queue);
        continue;
      }
      const aheadMs = startedAt + (++packets - BURST_PACKETS) * PACKET_MS - processTime();
      if (aheadMs > 0) Atomics.wait(neverNotified, 0, 0, aheadMs);
      if (!flush()) return unsent;
      unsent -= step.value;
    }
    // The first packet of each queue leaves in any case, also if another node of this process has used up the time.
    if (processTime() >= until) break;
  }
  return unsent;
}
