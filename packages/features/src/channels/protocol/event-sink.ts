/** Turns the callbacks of channels into events. */
import type { Fifo } from "@hearsay/core";
import type { ChannelContext, ChannelEvent } from "./model/types.ts";

type Sink = Pick<ChannelContext, Extract<keyof ChannelContext, `on${string}`>>;

export function eventSink(events: Fifo<ChannelEvent>, stats: { full: number }): Sink {
  return {
    onMessage: (message) => events.push(message),
    onMissed: (loss) => events.push(loss),
    onPublished: (id) => events.push({ type: "channel-published", id }),
    onTimeout: (channel, id, holders, needed) => events.push({ type: "channel-timeout", channel, id, holders, needed }),
    onSpace: (channel) => events.push({ type: "channel-space", channel }),
    onReady: (channel, starts) => events.push({ type: "channel-ready", channel, starts }),
    onForgotten: (channel, from, isFar) => events.push({ type: "channel-forgotten", channel, from, isFar }),
    onRefused: (channel, ids) => {
      stats.full += Math.max(1, ids.length);
      events.push({ type: "channel-refused", channel, ids });
    },
  };
}
