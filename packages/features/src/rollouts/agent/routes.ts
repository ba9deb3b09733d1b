/** Routes for staged roll-outs. */

import { described, integer, number, text, whole } from "@hearsay/agent/http/base/describe";
import { HttpProblem } from "@hearsay/agent/http/base/problem";
import { emptyRoute, jsonRoute, type Route } from "@hearsay/agent/http/base/route";
import type { RolloutStatus } from "@hearsay/node";
import * as v from "valibot";

const limitSchema = described(
  "An aggregate whose mean must not exceed `most`.",
  v.object({ name: v.string(), most: v.number() }),
);

const findingsSchema = (description: string) =>
  v.optional(
    described(
      description,
      v.object({
        count: integer("Number of all of them."),
        first: described(
          "At most 20, the most serious first.",
          v.array(
            v.object({
              name: v.string(),
              state: v.picklist(["unhealthy", "stuck", "failed", "pending", "warning"]),
              text: v.string(),
              isDevice: v.optional(v.boolean()),
            }),
          ),
        ),
      }),
    ),
  );

const requireFilesSchema = v.optional(
  described("The new version and the versions of a rollback must be published files.", v.boolean()),
);

const rolloutSchema = v.object({
  name: v.string(),
  version: v.string(),
  from: v.optional(text("The most frequent other version at the start.")),
  phase: described(
    "`back`: members go back to the version that they had.",
    v.picklist(["running", "paused", "complete", "stopped", "back"]),
  ),
  reason: v.optional(text("Why it was stopped or taken back.")),
  time: text("Time of the start, in ISO 8601."),
  stages: described("Share of the members in each stage.", v.array(v.number())),
  stage: integer("Number of the present stage, from 1. 0: the first one has not begun."),
  healthy: number("Share of a stage's members that must be healthy on the new version."),
  forMs: integer("How long they must be healthy."),
  atLeast: integer("Fewest members of a stage."),
  aggregate: v.optional(limitSchema),
  applyTimeoutMs: v.optional(integer("How long a member may fetch and apply the version.")),
  requireFiles: requireFilesSchema,
  findings: findingsSchema("Members and devices that need attention now."),
  causes: findingsSchema("Unhealthy, stuck and failed members and devices at the moment of the stop or rollback."),
  returning: v.optional(integer("After a rollback: reachable members and devices that are still on their way back.")),
  warnings: v.optional(described("Why the roll-out or its rollback may not work as planned.", v.array(v.string()))),
  members: described(
    "Members of the present stage.",
    v.object({ healthy: whole, unhealthy: whole, pending: whole, failed: whole }),
  ),
  versions: described(
    "Versions of all members that take part.",
    v.array(v.object({ version: v.string(), members: whole, healthy: whole })),
  ),
  problems: described(
    "Unhealthy members; at most 100.",
    v.array(v.object({ member: v.string(), problem: v.string() })),
  ),
  devices: v.optional(
    described(
      "Devices that take part: those of the present stage, and the versions of all.",
      v.object({
        ...{ healthy: whole, unhealthy: whole, pending: whole, failed: whole, away: whole },
        versions: v.array(v.object({ version: v.string(), devices: whole, healthy: whole })),
        problems: v.array(v.object({ device: v.string(), problem: v.string() })),
        isLearning: v.boolean(),
      }),
    ),
  ),
});

function rolloutJson({
  time,
  stages,
  versions,
  problems,
  devices,
  findings,
  causes,
  warnings,
  ...status
}: RolloutStatus): v.InferInput<typeof rolloutSchema> {
  const lists = { stages: [...stages], versions: [...versions], problems: [...problems] };
  const counted = devices && { ...devices, versions: [...devices.versions], problems: [...devices.problems] };
  const notes = {
    ...(findings && { findings: { ...findings, first: [...findings.first] } }),
    ...(causes && { causes: { ...causes, first: [...causes.first] } }),
    ...(warnings && { warnings: [...warnings] }),
  };
  return { ...status, ...lists, ...notes, time: time.toISOString(), ...(counted ? { devices: counted } : {}) };
}

export const ROLLOUT_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/rollouts",
    summary: "The latest roll-out of each name.",
    answer: v.object({ rollouts: v.array(rolloutSchema) }),
    async run({ host: { node } }) {
      const found = await Promise.all((await node.rollouts.names()).map((name) => node.rollouts.status(name)));
      return { rollouts: found.filter((status) => status !== undefined).map(rolloutJson) };
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/rollouts/{name}",
    summary: "The latest roll-out of a name.",
    answer: rolloutSchema,
    async run({ host: { node }, params: { name = "" } }) {
      const status = await node.rollouts.status(name);
      if (status === undefined) throw new HttpProblem(404, "UNKNOWN_ROLLOUT", `there is no roll-out of "${name}"`);
      return rolloutJson(status);
    },
  }),
  emptyRoute({
    method: "PUT",
    path: "/v1/rollouts/{name}",
    summary: "Starts the roll-out of a version.",
    body: v.strictObject({
      version: v.string(),
      stages: v.optional(described("Share of the members in each stage, in rising order.", v.array(v.number()))),
      healthy: v.optional(number("Share of a stage's members that must be healthy on the new version.")),
      forMs: v.optional(integer("How long they must be healthy before the next stage begins.")),
      atLeast: v.optional(integer("Fewest members of a stage.")),
      aggregate: v.optional(limitSchema),
      applyTimeoutMs: v.optional(
        integer(
          "How long a member may fetch and apply the version, before it counts as unhealthy and its command is ended.",
        ),
      ),
      requireFiles: requireFilesSchema,
    }),
    async run({ host: { node }, params: { name = "" }, body: { version, ...options }, signal }) {
      const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
      await node.rollouts.start(name, version, { ...given, signal });
    },
  }),
  emptyRoute({
    method: "POST",
    path: "/v1/rollouts/{name}",
    summary: "Pauses, resumes, stops or takes back a roll-out.",
    body: v.strictObject({ change: v.picklist(["pause", "resume", "stop", "back"]) }),
    async run({ host: { node }, params: { name = "" }, body: { change }, signal }) {
      await node.rollouts[change](name, { signal });
    },
  }),
];
