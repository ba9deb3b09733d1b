/** What counters add to the tables of a node. */

import { newer, normal } from "@hearsay/node/log/drop-text";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";

export const counterTables: FeatureTables = {
  limits: {
    counters: "new counters will be refused; delete some, or give short-lived counters a ttl",
    "counter-processes": "additions of new processes will be refused; upgrade older members, or delete old counters",
  },
  dropTexts: {
    "counters: gap": normal("earlier news of this counter was lost; it is sent again"),
    "counters: full": {
      cause: "the pool has more counters, or processes that count, than this node keeps",
      losesData: true,
    },
    "counters: own": normal("this node's own counts came back from before its restart"),
    "counters: malformed": newer("this message about counters cannot be read"),
    "counters: unsent": normal("too much waits to be sent; it is asked for again"),
  },
};
