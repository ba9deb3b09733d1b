/** The routes of the dashboard's warnings and of its view Activity. */
import { activityOf } from "@hearsay/node/activity";
import type { BaseNode } from "@hearsay/node/api/api";
import * as v from "valibot";
import { readActivity } from "../activity/report.ts";
import { Survey } from "../activity/survey.ts";
import { described, integer, valuesByName, whole } from "../base/describe.ts";
import { jsonRoute, type Route } from "../base/route.ts";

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

/** Time limit of a report: ms. A first request takes four round trips, and agents may be far apart. */
const ANSWER_MS = 4000;

class AgentSurvey extends Survey {
  constructor(node: BaseNode) {
    super(node, activityOf(node)!.peers, ANSWER_MS);
  }
}

/** All clients share the rounds, so more open pages do not raise their rate. */
export const SURVEY_ROUTE: Route = jsonRoute({
  method: "GET",
  path: "/v1/survey",
  summary: "The health reports of the other members, for the dashboard.",
  answer: v.object({
    findings: described("One entry per surveyed member. Its form may change in any release.", v.array(v.unknown())),
  }),
  run: async ({ host }) => ({ findings: await host.service(AgentSurvey).read() }),
});
