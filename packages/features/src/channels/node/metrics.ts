/** The metrics of channels. */

import { counter, gauge, type MetricSpec } from "@hearsay/node/metrics/metric-table";

/** The counts of the publishing end, which runs beside the protocol machine. Each scope has its own. */
export const publishMeasures = { published: 0, publishesWaiting: 0, widePublished: 0, widePublishesWaiting: 0 };

/** The counts of all subscriptions of a node, including those that have ended. */
export class DeliveryCounts {
  delivered = 0;
  readonly missed = { "slow-reader": 0, "not-kept": 0 };
}

export interface ChannelNumbers {
  readonly stats: DeliveryCounts;
  readonly measures: { readonly published: number; readonly waiting: number; readonly unread: number };
}

export const channelMetricSpecs = (): readonly MetricSpec<ChannelNumbers>[] => [
  counter("hearsay_channel_published_total", "published", "Messages that this node published."),
  gauge("hearsay_channel_publishes_waiting", "waiting", "Calls of `publish` that have not resolved."),
  counter("hearsay_channel_delivered_total", "delivered", "Messages that this node's subscriptions read."),
  {
    name: "hearsay_channel_missed_total",
    type: "counter",
    label: "cause",
    help: "Messages that this node's subscriptions lost.",
    read: ({ stats }) => stats.missed,
  },
  gauge("hearsay_channel_unread_messages", "unread", "Backlog of this node's slowest subscription."),
];
