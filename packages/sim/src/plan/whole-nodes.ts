/** Traffic that Hearsay nodes add to Serf's protocol. The totals of `bandwidth.ts` include the process ids and the digests. */
import { namedVersionBytes, versionBytes } from "@hearsay/core";
import { digestBytes } from "@hearsay/features/broadcast-tree/protocol/list-digests";
import { lossIntervals } from "@hearsay/features/broadcast-tree/protocol/member-news";
import { judgeCount } from "@hearsay/features/detectors/protocol/crash/jury";
import { packets, pauseMs } from "@hearsay/features/dial-back/protocol/extension";
import { sampleSize } from "@hearsay/features/processes/protocol/confirmed-leave";
import { defaultMaxSmallPool } from "@hearsay/mesh/model/types";
import type { Bandwidth } from "./bandwidth.ts";
import type { Figure, FigureGroup } from "./figure.ts";
import { isLargePool, type PlanInputs } from "./inputs.ts";
import { transmitLimit } from "./transmissions.ts";

export function wholeNodesGroup(inputs: PlanInputs, { pushPullEveryMs }: Bandwidth): FigureGroup {
  const { nodes, nameBytes } = inputs;
  const idBytes = namedVersionBytes - versionBytes;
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
      key: "listIdBytesPerSecond",
      title: "ids, part of push/pull above",
      value: (2 * nodes * idBytes * 1000) / pushPullEveryMs,
      unit: "bytes/s",
      formula: `2 x n x ${idBytes} bytes/(interval x scale)`,
      source: "core/src/model/process-id.ts",
    },
    {
      key: "joinIdPackets",
      title: "packets for the ids of a join",
      value: isLargePool(inputs) ? 0 : 2 * (nodes - 1),
      unit: "count",
      formula: isLargePool(inputs) ? "the alive message has the id" : "2 n; up to twice that if the questions cross",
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

/** For a large pool of whole nodes without signed claims. The author of a message also gossips it. */
export function largePoolGroup(inputs: PlanInputs): FigureGroup {
  const { nodes, loss, config } = inputs;
  // A member also uses its two predecessors for a while after a lost ping or ack.
  const links = 4 - 2 * (1 - loss) ** (2 * lossIntervals);
  const gossiped = transmitLimit(inputs);
  const change = nodes * links + gossiped;
  const figures: Figure[] = [
    {
      key: "digestBytesPerSecond",
      title: "digests, part of probes above",
      value: (digestBytes * 1000) / config.probeIntervalMs,
      unit: "bytes/s",
      formula: `${digestBytes} bytes/T`,
      source: "features/src/broadcast-tree/protocol/list-digests.ts",
    },
    {
      key: "changePackets",
      title: "packets for a tag change",
      value: change,
      unit: "count",
      formula: "n x links (2; 4 after a loss) + transmissions",
      source: "features/src/broadcast-tree/protocol/member-news.ts",
    },
    {
      key: "leavePackets",
      title: "packets for a leave",
      value: 2 * (change + 3 * sampleSize),
      unit: "count",
      formula: `2 x (a tag change + 3 x ${sampleSize} members that confirm)`,
      source: "features/src/processes/protocol/confirmed-leave.ts",
    },
    {
      key: "crashPackets",
      title: "packets for a crashed process",
      value: nodes * (links + 2) + judgeCount * (gossiped + 2 * judgeCount),
      unit: "count",
      formula: `n x (links + 2) + ${judgeCount} judges x (transmissions + reports)`,
      source: "features/src/detectors/protocol/crash/jury.ts",
    },
  ];
  return {
    key: "largePool",
    title: `More than ${defaultMaxSmallPool} Hearsay nodes send, in place of gossip`,
    figures,
  };
}
