/**
 * Routes for health checks. `/livez` and `/readyz` need no token, because many supervisors cannot send one. They name only the
 * codes of the reasons: the messages contain names and addresses of members.
 */
import type { Health, HealthReason } from "@hearsay/node/api/api";
import { requireMembers } from "@hearsay/node/health/health";
import * as v from "valibot";
import { described, switchParameter, text } from "../base/describe.ts";
import { HttpProblem } from "../base/problem.ts";
import { jsonRoute, type Route } from "../base/route.ts";

const verdictEntries = { live: v.boolean(), ready: v.boolean() };
const codesSchema = v.object({
  ...verdictEntries,
  reasons: described("The codes of the reasons.", v.array(v.string())),
});
const query = v.object({
  connected: described("An agent that has lost all other members is not ready.", v.optional(switchParameter, "false")),
});

const reasonSchema = v.object({
  code: text("A fixed word."),
  severity: v.picklist(["not-live", "not-ready", "warning"]),
  message: text("One line for people, with the remedy."),
});

function codes({ live, ready, reasons }: Health): v.InferOutput<typeof codesSchema> {
  return { live, ready, reasons: reasons.map(({ code }) => code) };
}

/** The message names the reasons with this severity. The field `reasons` has all, as in other answers. */
function refusal(health: Health, code: string, severity: HealthReason["severity"]): HttpProblem {
  const found = health.reasons.filter((reason) => reason.severity === severity).map((reason) => reason.code);
  const problem = `the agent is ${severity.replace("-", " ")}: ${found.join(", ")}`;
  return new HttpProblem(503, code, problem, {}, codes(health).reasons);
}

export const HEALTH_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/livez",
    summary: "Liveness check. Status 503 means that the agent needs a restart.",
    isPublic: true,
    answer: codesSchema,
    run({ host }) {
      const health = host.health();
      if (!health.live) throw refusal(health, "NOT_LIVE", "not-live");
      return codes(health);
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/readyz",
    summary: "Readiness check. Status 503 means that the agent is not ready for requests.",
    isPublic: true,
    query,
    answer: codesSchema,
    run({ host, query: { connected } }) {
      const health = connected ? requireMembers(host.health()) : host.health();
      if (!health.live) throw refusal(health, "NOT_LIVE", "not-live");
      if (!health.ready) throw refusal(health, "NOT_READY", "not-ready");
      return codes(health);
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/health",
    summary: "The agent's health, with a message for each problem.",
    answer: v.object({ ...verdictEntries, reasons: v.array(reasonSchema) }),
    run({ host }) {
      const { live, ready, reasons } = host.health();
      return { live, ready, reasons: [...reasons] };
    },
  }),
];
