/** Aggregates in a node. */

import { withState } from "@hearsay/features/state/node/state-errors";
import { newer, normal } from "@hearsay/node/log/drop-text";
import { checkScope, requireScope } from "@hearsay/node/options/call-checks";
import { callOptions, refuseFilter } from "@hearsay/node/options/call-options";
import type { ApiPart, Feature } from "@hearsay/node/port/feature";
import { aggregatesExtension } from "../protocol/extension.ts";
import type { AggregateApi } from "./aggregate-api.ts";
import { AggregateCalls, type AggregatePort } from "./aggregate-calls.ts";
import * as mirror from "./mirror.ts";
import { checkAggregateName, OpenAggregates } from "./open-aggregates.ts";

export const aggregatesFeature: Feature<AggregateCalls | undefined, AggregatePort | undefined> = {
  name: "aggregates",
  dropTexts: {
    "aggregates: unknown": normal("this node does not participate in that aggregate"),
    "aggregates: unsent": normal("the send queue is full; the next exchange will make up for the loss"),
    "aggregates: malformed": newer("this aggregate message cannot be decoded"),
    "aggregates: leaps": { cause: "an aggregate's epoch is impossibly far ahead and may be forged" },
    "aggregates: unconfirmed": normal("only one member has announced the new epoch of this aggregate so far"),
    "aggregates: implausible": {
      cause: "a member's value is outside the range configured for the aggregate on this node",
    },
    "aggregates: forgotten": normal("this aggregate had too many exchanges in one epoch; the oldest were discarded"),
  },
  extensions: ({ isExtended }) => (isExtended ? [aggregatesExtension] : []),
  open: (host) => (host.settings.isExtended ? new AggregateCalls(host) : undefined),
  mirror,
  api({ settings }, port): ApiPart<AggregateApi> {
    const aggregates = port && new OpenAggregates(port);
    return {
      members: {
        aggregate(name, source, options) {
          requireScope(checkScope(options?.scope), settings.place);
          return withState(aggregates).open(name, source, options);
        },
        readAggregate(name, options) {
          const scope = checkScope(callOptions("readAggregate", options, ["scope"]).scope);
          requireScope(scope, settings.place);
          return withState(port).poolReading(checkAggregateName(name), scope);
        },
        aggregates(filter?: unknown) {
          refuseFilter("aggregates", filter, "use aggregates().filter(…)");
          return withState(aggregates).names();
        },
      },
      end: () => aggregates?.end(),
    };
  },
};
