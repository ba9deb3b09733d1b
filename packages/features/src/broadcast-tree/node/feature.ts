/** The broadcast tree in a node. It has no API: user events, queries and membership news use it by themselves. */

import type { Feature } from "@hearsay/node/port/feature";
import { treeExtension } from "../protocol/extension.ts";
import { newsExtension } from "../protocol/member-news.ts";

export const treeFeature: Feature = {
  name: "broadcast-tree",
  extensions: ({ isExtended, config }) =>
    isExtended && config.gossipIntervalMs > 0 ? [treeExtension, newsExtension] : [],
};
