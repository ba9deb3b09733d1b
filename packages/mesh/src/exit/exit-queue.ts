/** The packets of an exiting process, with their receivers. The driver sends them one by one, for as long as it has time. */
import type { Extension, Scope } from "../model/extension.ts";
import type { LastWrites } from "../model/last-writes.ts";
import { Capability } from "../peers/capabilities.ts";
import type { CapablePeer } from "../peers/capable-peers.ts";
import { piecesOf } from "./pieces.ts";

/** The number of peers that get every packet. One would be enough, but packets can be lost. Each further peer takes time from the exit. */
const fullReceivers = 3;
/** The first packets of a queue go to more peers, because the chosen ones may be scripts that exit at the same time. */
const firstPackets = 2;
const firstReceivers = 16;

export interface ExitScope extends Pick<Scope, "peers" | "maxBytes"> {
  readonly extensions: readonly Extension[];
  /** Hands a packet to the machine of its pool. Calls neither the driver nor a listener: the exit may have begun within either. */
  sendAtExit(to: string, body: Uint8Array, now: number): void;
}

export interface ExitQueue {
  /** The number of writes. */
  readonly count: number;
  /** Each step hands one packet to the scope, for each receiver, and yields the number of writes that this packet completes. */
  readonly steps: Iterator<number>;
}

/** A node without peers has no queue. */
export function exitQueuesOf(scope: ExitScope, now: number): ExitQueue[] {
  const queues: ExitQueue[] = [];
  for (const extension of scope.extensions) {
    for (const writes of extension.lastWrites?.(now) ?? []) {
      const receivers = receiversOf(scope, extension.letter!, writes);
      if (receivers.length > 0) queues.push({ count: writes.count, steps: send(scope, writes, receivers, now) });
    }
  }
  return queues;
}

function receiversOf({ peers }: ExitScope, letter: string, { partners }: LastWrites): CapablePeer[] {
  const living = peers.living(letter);
  const names = new Set([...partners.filter((name) => living.includes(name)), ...living.slice(0, firstReceivers)]);
  const candidates = Array.from(names, (name) => peers.find(name)!);
  const takesProofs = ({ can }: CapablePeer) => can.includes(Capability.proofs);
  return candidates.filter((peer) => takesProofs(peer) === takesProofs(candidates[0]!)).slice(0, firstReceivers);
}

function* send(scope: ExitScope, last: LastWrites, receivers: readonly CapablePeer[], now: number): Generator<number> {
  let sent = 0;
  for (const { bytes, writes } of last.messages(receivers[0]!)) {
    const packets = bytes.length <= scope.maxBytes ? [bytes] : piecesOf(bytes, scope.maxBytes);
    const most = sent + packets.length <= firstPackets ? firstReceivers : fullReceivers;
    const chosen = receivers.slice(0, most);
    for (const packet of packets) {
      for (const { name } of chosen) scope.sendAtExit(name, packet, now);
      sent++;
      yield packet === packets.at(-1) ? writes : 0;
    }
  }
}
