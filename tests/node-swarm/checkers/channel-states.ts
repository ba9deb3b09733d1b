/** The invariants of the named states in `stream/starts.ts` and `model/sender.ts` of channels, read from the inside of each node. */
import type { Sender } from "../../../packages/features/src/channels/protocol/model/sender.ts";
import type { Senders } from "../../../packages/features/src/channels/protocol/model/senders.ts";
import type { Subscription } from "../../../packages/features/src/channels/protocol/stream/subscription.ts";
import { tableSizes } from "../../table-sizes.ts";

/** The protected parts of a `Channel`. */
export interface ChannelInside {
  readonly senders: Senders;
  readonly subscription: Subscription;
}

/** The open channels of a node's zone. The map stays up to date. */
export function channelsOf(node: object): ReadonlyMap<string, ChannelInside> {
  let channels: ReadonlyMap<string, ChannelInside> | undefined;
  const way = /^(LocalPort|ExtendedSerf|Extensions|ExtensionList|Array|ChannelsExtension|Resumption)(\$\d+)?$/;
  tableSizes(node, (value) => {
    if ("takesCalls" in value && "channels" in value) channels = value.channels as typeof channels;
    return channels !== undefined || (value !== node && !way.test(value.constructor?.name));
  });
  if (!channels) throw new Error("the channels of the node were not found");
  return channels;
}

export function* brokenInvariants({ senders, subscription }: ChannelInside): Iterable<string> {
  const { phase, listensSince, inquiries } = subscription.starts;
  const others = [...senders].filter(({ name }) => name !== senders.own.sender);
  if (subscription.isListening !== (listensSince !== undefined)) yield "only a listening program has a start time";
  if (phase === "closed" && (subscription.isListening || others.length > 0 || Number.isFinite(inquiries.nextDeadline)))
    yield "a closed subscription has no listener, sender or inquiry";
  if (phase === "announcing" && others.some(({ isEmpty }) => !isEmpty))
    yield "an announcing subscription has no records";
  const hasTimer = Number.isFinite(subscription.nextDeadline);
  for (const sender of others) for (const text of brokenBy(sender, hasTimer)) yield `${text} (sender ${sender.name})`;
}

function* brokenBy(sender: Sender, hasTimer: boolean): Iterable<string> {
  const { logs } = sender;
  const eras = logs.map(({ generation }) => sender.eraOf(generation));
  if (!/^(before)*(around)*(after)*$/.test(eras.join(""))) yield "the eras follow each other";
  for (const [i, log] of logs.entries()) {
    const turn = sender.turnOf(log);
    if (i > 0 && logs[i - 1]!.generation >= log.generation) yield "the generations rise";
    if (eras[i] === "before" && turn !== "passed") yield "a process from before the subscription is passed";
    if (log.start.isOpen && !log.isEmpty) yield "a log with an open start has no records";
    if (log.known.index < log.last && !log.isEmpty) yield "each held record is known";
    let isUnread = false;
    for (let index = log.readPlace.index + 1; index <= log.last; index++) isUnread ||= log.head(index)!.isEnd;
    if (!isUnread) continue;
    const isHeld = logs.slice(0, i + 1).some((one) => !["passed", "flowing"].includes(sender.turnOf(one)));
    if (!isHeld && sender.start.is === "accepted") yield "a flowing process has no undelivered message";
    if (!hasTimer) yield "a message that is held back has a timer";
  }
}
