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
      cause:
        "the members of this zone use more than 1023 channels of several zones, and its bridges take part in no more; use fewer",
    },
    "channels: malformed": newer("this message of a channel cannot be read"),
    "channels: unsent": normal("too much waits to be sent; the next comparison brings it"),
  },
};
