/** Rings in a node. Every member answers the requests of rings, also if its program has made none. */

import crypto from "node:crypto";
import { NodeError } from "@hearsay/node/api/errors";
import type { ApiHost, ApiPart, Calls, Feature, Host, Service } from "@hearsay/node/feature";
import { checkWantedTags } from "@hearsay/node/options/call-checks";
import { pause } from "@hearsay/node/time/pause";
import { requestsOf } from "../../requests/node/feature.ts";
import { isThenable } from "../../requests/node/node-requests.ts";
import { decodeValue } from "../../requests/node/value-codec.ts";
import { DrainTag, hasDrained } from "../protocol/drain-tag.ts";
import {
  drainedHandler,
  NodeRing,
  type OwnerReply,
  type OwnerRequest,
  ownerHandler,
  type RingHost,
} from "./node-ring.ts";
import type { RingApi } from "./ring-api.ts";

/** Beyond this number of rings, a ring that only a caller has named is not kept. */
const MAX_KEPT = 100;
/** Interval at which the join is checked while requests wait for it: ms. */
const JOIN_POLL_MS = 10;

const replied = (value: unknown): OwnerReply => ({ outcome: "replied", value });

type Drains = Service & Pick<RingHost, "announceDrain">;

const drainsOf = ({ scope }: Host): Drains => ({
  async announceDrain(ring) {
    if (!scope.run(DrainTag, (tag) => tag.add(ring)))
      throw new NodeError("TAGS_TOO_LARGE", "the tags leave no space to announce the drain; shorten them by 20 bytes");
  },
});

/** All requests that wait for the join share one timer. */
function joinWaitOf({ node, awaitsJoin }: ApiHost, ended: AbortSignal): RingHost["joinWait"] {
  let wait: AbortController | undefined;
  const poll = async () => {
    do await pause(node.scheduler.time, JOIN_POLL_MS, ended);
    while (awaitsJoin() && !ended.aborted);
    wait!.abort();
    wait = undefined;
  };
  return () => {
    if (!wait && awaitsJoin()) {
      wait = new AbortController();
      void poll();
    }
    return wait?.signal;
  };
}

export const ringFeature: Feature<Drains, Calls<Drains>> = {
  name: "ring",
  extensions: ({ isExtended }) => (isExtended ? [(scope) => new DrainTag(scope)] : []),
  open: drainsOf,
  api(api, { announceDrain }): ApiPart<RingApi> {
    const { node, settings } = api;
    const requests = requestsOf(api);
    const ending = new AbortController();
    const ended = ending.signal;
    const joinWait = joinWaitOf(api, ended);
    const host: RingHost = { name: settings.name, node, requests, ended, metrics: [], announceDrain, joinWait };
    const rings = new Map<string, NodeRing>();
    const ringOf = (tags: unknown, isKept: boolean): NodeRing => {
      const entries = Object.entries(checkWantedTags(tags)).sort(([a], [b]) => (a < b ? -1 : 1));
      const text = JSON.stringify(entries);
      const known = rings.get(text);
      if (known) return known;
      const ring = new NodeRing(
        host,
        crypto.hash("sha256", text, "base64url").slice(0, 8),
        Object.fromEntries(entries),
      );
      if (isKept) rings.set(text, ring);
      return ring;
    };
    requests.delegates.set(ownerHandler, (request) => String((request as OwnerRequest)[2]));
    requests.handlers.set(ownerHandler, (request, context): OwnerReply | Promise<OwnerReply> => {
      const [tags, key, name, value] = request as OwnerRequest;
      const owner = ringOf(tags, rings.size < MAX_KEPT).owner(key)?.name;
      const handler = requests.handlers.get(name);
      if (owner !== host.name) return { outcome: "not-owner", owner };
      if (!handler) return { outcome: "no-handler" };
      requests.timedName = name;
      const reply = handler(decodeValue(value), context);
      // With `await`, the duration of a synchronous handler would include the later handlers of this task.
      return isThenable(reply) ? Promise.resolve(reply).then(replied) : replied(reply);
    });
    requests.handlers.set(drainedHandler, (ring, { from }) =>
      hasDrained(node.member(from)?.reservedTags ?? {}, String(ring)),
    );
    return {
      members: { ring: (tags = {}) => ringOf(tags, true) },
      onMemberChange(name) {
        for (const ring of rings.values()) ring.onMemberChange(name);
      },
      metrics: () => host.metrics.flatMap((read) => read()),
      handOver: () => host.handOver?.(),
      end: () => ending.abort(),
    };
  },
};
