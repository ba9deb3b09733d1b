/** What channels add to the tables of a node. */

import { newer, normal } from "@hearsay/node/log/drop-text";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import { checkNames, checkSetting } from "@hearsay/node/options/option-checks";
import type { ChannelSettings } from "../protocol/channels.ts";
import type { ChannelNodeOptions } from "./channel-api.ts";
import { publishMeasures } from "./metrics.ts";

export interface WithChannels {
  readonly channels: Partial<ChannelSettings>;
}

/** Least and greatest value of each setting. All are whole numbers. */
const channelRanges: Readonly<Record<keyof ChannelSettings, readonly [number, number]>> = {
  maxMessages: [1, 1_000_000],
  maxBytes: [1024, 1024 ** 3],
  maxAgeMs: [1000, Number.MAX_SAFE_INTEGER],
  maxTotalBytes: [1024, Number.MAX_SAFE_INTEGER],
};

export const channelTables: FeatureTables = {
  options: ["channels"],
  nestedOptions: { channels: Object.keys(channelRanges) },
  measures: publishMeasures,
  settings(options: ChannelNodeOptions): WithChannels {
    const channels = checkNames("channels", options.channels ?? {}, Object.keys(channelRanges));
    for (const [name, value] of Object.entries(channels))
      checkSetting(`channels.${name}`, value, [...channelRanges[name as keyof ChannelSettings], true]);
    return { channels };
  },
  dropTexts: {
    "channels: full": {
      cause: "this zone has exceeded its bridges' limit of 1023 cross-zone channels; use fewer channels",
    },
    "channels: malformed": newer("this channel message cannot be decoded"),
    "channels: unsent": normal("the send queue is full; the next anti-entropy round will deliver the data"),
  },
};
