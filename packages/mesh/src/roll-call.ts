/** Finds the silent peers of a node that stops, so that all steps of the stop together wait for them only once. */
import type { ZoneScope } from "./model/extension.ts";

/** Most pings of one round, so that their acks fit the receive buffer. A larger pool is asked only where it has connections. */
const maxPings = 100;
/** Each round uses the same sequence numbers, so that a late ack counts, and the table of pings is bounded. */
const firstSeqNo = 2 ** 31;

/** Pings the peers, and returns those that have been silent for `timeoutMs`. To be repeated while the stop waits. */
export function callRoll(scope: ZoneScope, timeoutMs: number, now: number): string[] {
  const { serf, peers, connections, silences } = scope;
  const all = [...peers.names()].filter((name) => peers.find(name)!.alive);
  const asked = all.length > maxPings ? all.filter((name) => connections.isOpen(name)).slice(0, maxPings) : all;
  const { addr } = serf.local();
  for (const [i, name] of asked.entries()) {
    const path = { addr, seqNo: firstSeqNo + i, onAck: () => silences.onAck(name, scope.now) };
    serf.swim.pingFrom(path, peers.find(name)!.endpoint, name, now);
    silences.expect(name, now);
    if (silences.isSilent(name, now, timeoutMs)) silences.givenUp.add(name);
  }
  return [...silences.givenUp];
}
