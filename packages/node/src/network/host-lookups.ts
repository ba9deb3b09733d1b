/**
 * Looks up host names with the C library, and leaves room for the program's own lookups. By default libuv runs two lookups of a
 * process at a time (threadpool.c `slow_work_thread_threshold`), and cannot cancel a running one. So callers share the lookup of a
 * name, and names whose last lookup timed out queue behind each other.
 */

import { promises as dns } from "node:dns";

/** A lookup that fails after this time has timed out: ms. The error code does not distinguish a timeout from a quick refusal. */
const TIMED_OUT_MS = 900;
/** Most names that are remembered as timed out. SRV records could return new names each time. */
const MAX_TIMED_OUT = 1024;

type Callers = Set<AbortSignal | undefined>;

const pending = new Map<string, { readonly callers: Callers; readonly addresses: Promise<string[]> }>();
const timedOut = new Set<string>();
let endOfQueue: Promise<unknown> = Promise.resolve();

/** All addresses of a host. Rejects with the system's error. */
export function lookUpHost(host: string, signal: AbortSignal | undefined): Promise<readonly string[]> {
  let lookup = pending.get(host);
  if (!lookup) {
    const callers: Callers = new Set();
    const addresses = timedOut.has(host) ? enqueue(host, callers) : askSystem(host);
    lookup = { callers, addresses: addresses.finally(() => pending.delete(host)) };
    pending.set(host, lookup);
  }
  lookup.callers.add(signal);
  return lookup.addresses;
}

/** Skips a lookup whose callers have all aborted, because it would keep the process running. */
function enqueue(host: string, callers: Callers): Promise<string[]> {
  const addresses = endOfQueue.then(() => ([...callers].every((signal) => signal?.aborted) ? [] : askSystem(host)));
  endOfQueue = addresses.catch(() => {});
  return addresses;
}

async function askSystem(host: string): Promise<string[]> {
  const startedAt = performance.now();
  timedOut.delete(host);
  try {
    const found = await dns.lookup(host, { all: true, verbatim: true });
    return found.map(({ address }) => address);
  } catch (error) {
    if (timedOut.size >= MAX_TIMED_OUT) timedOut.clear();
    if (performance.now() - startedAt >= TIMED_OUT_MS) timedOut.add(host);
    throw error;
  }
}
