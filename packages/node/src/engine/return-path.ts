/**
 * Finds out at which of this node's addresses a peer reaches it. A peer sends its ack to the source address that the ping names
 * (memberlist net.go handlePing), so every member answers, also a Serf agent, and also before a join.
 */

import { randomInt } from "node:crypto";
import { addressBytes, type Endpoint, mappedBytes, type PacketSource, type Swim } from "@hearsay/core";
import { pause } from "../time/pause.ts";
import type { TimeSource } from "../time/scheduler.ts";

/** Pauses after each round of pings, as shares of the probe timeout. A process that has just started can be slow to answer. */
const PAUSES = [0.05, 0.05, 0.1, 0.3, 0.5, 1, 1, 2];
/** Acks at the other address, without one at the advertised address, that are more than packet loss. */
const ACKS_FOR_OTHER = 4;
/** Pauses after the further pings for the advertised address: ms. Linux repeats a lost ARP request after a second. */
const LAST_PAUSES_MS = [500, 500, 500];

export interface ReturnPathHost {
  readonly swim: Pick<Swim, "pingFrom" | "forgetPing">;
  readonly probeTimeoutMs: number;
  readonly time: TimeSource;
  /** Fires when the node closes. */
  readonly signal: AbortSignal;
  run(command: (now: number) => void): void;
}

export interface Peer {
  readonly endpoint: Endpoint;
  /** Empty for a seed, whose name is unknown. */
  readonly name: string;
}

/**
 * Returns `advertised` as soon as an ack arrives there, `other` if acks arrive only there, and undefined if the peer is silent.
 * A slow peer answers the pings in their order, so it cannot seem to reach only `other`.
 */
export async function reachedAddress(
  { swim, probeTimeoutMs, time, signal, run }: ReturnPathHost,
  peer: Peer,
  advertised: string,
  other: string,
): Promise<string | undefined> {
  const [advertisedWorks, otherWorks] = [new AbortController(), new AbortController()];
  const decided = AbortSignal.any([signal, advertisedWorks.signal]);
  const answered = AbortSignal.any([decided, otherWorks.signal]);
  let acksAtOther = 0;
  const onAck = (address: string) => {
    if (address === advertised) advertisedWorks.abort();
    else if (++acksAtOther >= ACKS_FOR_OTHER) otherWorks.abort();
  };
  // Random numbers, because an ack for a wrong address can reach another node, which must not take it for one of its own.
  const paths = [...new Set([advertised, other])].map((address) => ({
    seqNo: randomInt(2 ** 31, 2 ** 32),
    addr: mappedBytes(addressBytes(address)!),
    onAck(_payload: unknown, from?: PacketSource) {
      if (!from?.isCopy) onAck(address);
    },
  }));
  const ping = (path: (typeof paths)[number]) => run((now) => swim.pingFrom(path, peer.endpoint, peer.name, now));
  for (const share of PAUSES) {
    if (answered.aborted) break;
    for (const path of paths) ping(path);
    await pause(time, Math.ceil(share * probeTimeoutMs), answered);
  }
  for (const ms of otherWorks.signal.aborted ? LAST_PAUSES_MS : []) {
    if (decided.aborted) break;
    ping(paths[0]!);
    await pause(time, ms, decided);
  }
  for (const { seqNo } of paths) swim.forgetPing(seqNo);
  if (advertisedWorks.signal.aborted) return advertised;
  return otherWorks.signal.aborted ? other : undefined;
}
