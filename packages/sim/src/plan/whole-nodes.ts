/** Traffic that whole Hearsay nodes add to that of memberlist's protocol: dial-backs, process ids and the lists of channels. */
import { packets, pauseMs } from "@hearsay/features/dial-back/protocol/extension";
import type { Figure, FigureGroup } from "./figure.ts";
import type { PlanInputs } from "./inputs.ts";

export function wholeNodesGroup({ nodes, nameBytes }: PlanInputs): FigureGroup {
  // The type of a user message, an envelope with the sender's name, and the message. A request adds an address and a port.
  const message = 1 + 2 + nameBytes + 6;
  const figures: Figure[] = [
    {
      key: "dialBackBytesPerSecond",
      title: "dial-backs, one member",
      value: (((packets + 3) * message + 6) * 1000) / pauseMs.atRest,
      unit: "bytes/s",
      formula: `(${packets} packets + 3 messages on streams)/${pauseMs.atRest / 1000} s`,
      source: "features/src/dial-back/protocol/extension.ts",
    },
    {
      key: "joinIdPackets",
      title: "packets for the ids of a join",
      value: 2 * (nodes - 1),
      unit: "count",
      formula: "2 n; up to twice that if the questions cross",
      source: "features/src/processes/protocol/extension.ts",
    },
    {
      key: "firstSubscriptionPackets",
      title: "packets when all first subscribe",
      value: 2 * nodes * (nodes - 1),
      unit: "count",
      formula: "2 n^2 at one moment; 3 n^2 one after the other",
      source: "features/src/channels/protocol/peers/directory.ts",
    },
  ];
  return { key: "wholeNodes", title: "Hearsay nodes also send", figures };
}
