/** The route of the dashboard's view Activity. */
import { activityOf } from "@hearsay/node/activity";
import * as v from "valibot";
import { described, valuesByName, whole } from "../base/describe.ts";
import { jsonRoute, type Route } from "../base/route.ts";

export const ACTIVITY_ROUTE: Route = jsonRoute({
  method: "GET",
  path: "/v1/activity",
  summary: "The agent's present work, for the dashboard.",
  answer: v.object({
    connections: v.object({ open: whole, lost: whole, sentBytes: whole, receivedBytes: whole, queuedBytes: whole }),
    features: described("Figures by feature. Their form may change in any release.", valuesByName(v.unknown())),
  }),
  run: ({ host }) => activityOf(host.node)!.read(),
});
