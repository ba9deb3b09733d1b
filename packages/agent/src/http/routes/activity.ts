/** The route of the dashboard's view Activity. */
import { activityOf } from "@hearsay/node/activity";
import * as v from "valibot";
import type { RpcHost } from "../../operations/host.ts";
import { described, integer, valuesByName, whole } from "../base/describe.ts";
import { jsonRoute, type Route } from "../base/route.ts";

/** Health and work are read at the same moment, so that their figures agree. */
export function readActivity(host: RpcHost) {
  return { ...activityOf(host.node)!.read(), reasons: host.health().reasons.map(({ message }) => message) };
}

export const ACTIVITY_ROUTE: Route = jsonRoute({
  method: "GET",
  path: "/v1/activity",
  summary: "The agent's present work, for the dashboard.",
  answer: v.object({
    atMs: integer("Monotonic time of the reading, for rates."),
    latenessMs: integer("The longest recent delay of the agent's timers."),
    reasons: described("The messages of `GET /v1/health`.", v.array(v.string())),
    connections: v.object({ open: whole, lost: whole, sentBytes: whole, receivedBytes: whole, queuedBytes: whole }),
    features: described("Figures by feature. Their form may change in any release.", valuesByName(v.unknown())),
  }),
  run: ({ host }) => readActivity(host),
});
