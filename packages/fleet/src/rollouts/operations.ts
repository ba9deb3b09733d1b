/** The operations of staged roll-outs, and the overview of the devices that take part in them. */
import { type Context, type OperationTable, operation } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import * as s from "@hearsay/agent/operations/shape";
import type { RolloutApi, RolloutStartOptions, RolloutStatus } from "./node/model/rollout-api.ts";

type Call = Context<RolloutApi>;

const CHANGES = ["pause", "resume", "stop", "back"] as const;
export type RolloutChange = (typeof CHANGES)[number];

const name = s.text();
const healthy = s.number("Share of a stage's members that must be healthy on the new version.");
const atLeast = s.whole("Fewest members of a stage.");
const aggregate = s.optional(s.struct({ name, most: s.number() }, "An aggregate whose mean must not exceed `most`."));
const requireFiles = s.optional(
  s.flag(
    "The new version and the versions of a rollback must be published files. Default: true if the name has files.",
  ),
);

const optionFields = {
  stages: s.optional(s.list(s.number(), "Share of the members in each stage, in rising order.")),
  healthy: s.optional(healthy),
  forMs: s.optional(s.whole("How long they must be healthy before the next stage begins.")),
  atLeast: s.optional(atLeast),
  aggregate,
  applyTimeoutMs: s.optional(
    s.whole(
      "How long a member may fetch and apply the version, before it counts as unhealthy and its command is ended.",
    ),
  ),
  requireFiles,
};

/** The RPC has the options as one JSON text. The node checks them. */
const options: s.Compound<RolloutStartOptions> = {
  rpc: s.parts(
    { options: s.text() },
    ({ options }) => {
      const given = s.parseJson(options || "{}");
      if (typeof given === "object" && given !== null) return given;
      throw new Refusal(400, "BAD_REQUEST", "Options must be a JSON object");
    },
    (given: RolloutStartOptions) => ({ options: JSON.stringify(given) }),
  ),
  http: s.parts(
    optionFields,
    (parts) => s.joined(optionFields, "http", parts),
    (given: RolloutStartOptions) => given,
  ),
};

const finding = s.struct({
  name,
  state: s.choice(["unhealthy", "stuck", "failed", "pending", "warning"]),
  text: s.text(),
  isDevice: s.optional(s.flag()),
});
const findings = {
  count: s.whole("Number of all of them."),
  first: s.list(finding, "At most 20, the most serious first."),
};
const stage = { healthy: s.whole(), unhealthy: s.whole(), pending: s.whole(), failed: s.whole() };
const deviceLists = {
  versions: s.list(s.struct({ version: s.text(), devices: s.whole(), healthy: s.whole() })),
  problems: s.list(s.struct({ device: s.text(), problem: s.text() })),
};

const status = s.struct({
  name,
  version: s.text(),
  from: s.optional(s.text("The most frequent other version at the start.")),
  phase: s.choice(
    ["running", "paused", "complete", "stopped", "back"],
    "`back`: members roll back to the version that they had.",
  ),
  reason: s.optional(s.text("Why the roll-out was stopped or rolled back.")),
  time: s.time("Time of the start, in ISO 8601."),
  stages: s.list(s.number(), "Share of the members in each stage."),
  stage: s.whole("Number of the present stage, from 1. 0: the first one has not begun."),
  healthy,
  forMs: s.whole("How long they must be healthy."),
  atLeast,
  aggregate,
  applyTimeoutMs: s.optional(s.whole("How long a member may fetch and apply the version.")),
  requireFiles,
  findings: s.optional(s.struct(findings, "Members and devices that need attention now.")),
  causes: s.optional(
    s.struct(findings, "Unhealthy, stuck and failed members and devices at the moment of the stop or rollback."),
  ),
  returning: s.optional(s.whole("After a rollback: reachable members and devices that are still on their way back.")),
  warnings: s.optional(s.list(s.text(), "Why the roll-out or its rollback may not work as planned.")),
  members: s.struct(stage, "Members of the present stage."),
  versions: s.list(
    s.struct({ version: s.text(), members: s.whole(), healthy: s.whole() }),
    "Versions of all members that take part.",
  ),
  problems: s.list(s.struct({ member: s.text(), problem: s.text() }), "Unhealthy members; at most 100."),
  devices: s.optional(
    s.struct(
      {
        ...stage,
        away: s.whole(),
        ...deviceLists,
        isLearning: s.flag(),
        remaining: s.optional(
          s.whole("After a rollback: devices that still have the new version, including silent ones."),
        ),
      },
      "The devices in the present stage, and the versions of all devices that take part.",
    ),
  ),
});

/** In JSON, the lists and the time follow the single figures. */
const rollout: typeof status = {
  ...status,
  json: ({ stages, versions, problems, time, ...figures }) =>
    status.json({ ...figures, stages, versions, problems, time }),
};

export const ROLLOUT_OPERATIONS = {
  statuses: { ROLLOUT: 409 },
  operations: {
    list: operation({
      output: s.struct({ rollouts: s.list(rollout) }),
      http: { route: "GET /v1/rollouts", summary: "The latest roll-out of each name." },
      async run({ node: { rollouts } }: Call) {
        const found = await Promise.all((await rollouts.names()).map((one) => rollouts.status(one)));
        return { rollouts: found.filter((one) => one !== undefined) };
      },
    }),
    names: operation({
      output: s.list(name),
      rpc: { command: "rollout-list", field: "Names" },
      run: ({ node }: Call) => node.rollouts.names(),
    }),
    status: operation({
      input: { name },
      output: s.optional(
        s.jsonText(rollout, (parsed): RolloutStatus => ({ ...parsed, time: new Date(parsed.time) })),
        "",
      ),
      rpc: { command: "rollout-status", field: "Json" },
      http: {
        route: "GET /v1/rollouts/{name}",
        summary: "The latest roll-out with this name.",
        refuse: (found, { name }) =>
          found ? undefined : new Refusal(404, "UNKNOWN_ROLLOUT", `no roll-out found for "${name}"`),
      },
      run: ({ node }: Call, { name }) => node.rollouts.status(name),
    }),
    start: operation({
      input: { name, version: s.text(), options },
      rpc: { command: "rollout-start" },
      http: { route: "PUT /v1/rollouts/{name}", summary: "Starts the roll-out of a version." },
      async run({ node, signal }: Call, { name, version, options }) {
        await node.rollouts.start(name, version, { ...options, signal });
      },
    }),
    change: operation({
      input: {
        name,
        change: s.choice(CHANGES, undefined, () => {
          throw new Refusal(400, "BAD_REQUEST", `Change must be one of ${CHANGES.join(", ")}`);
        }),
      },
      rpc: { command: "rollout-change" },
      http: { route: "POST /v1/rollouts/{name}", summary: "Pauses, resumes, stops or rolls back a roll-out." },
      run: ({ node, signal }: Call, { name, change }) => node.rollouts[change](name, { signal }),
    }),
    key: operation({
      output: s.jsonText(s.struct({ publicKey: s.text(), isKept: s.flag() })),
      rpc: { command: "rollout-key", field: "Json" },
      run: ({ node }: Call) => node.rollouts.key(),
    }),
    devices: operation({
      output: s.jsonText(
        s.struct({
          gateways: s.whole("Living members that count devices."),
          devices: s.whole("Devices that report. A device counts as reachable until it has missed three check-ins."),
          away: s.whole("Devices that have missed more. They are forgotten after ten."),
          rollouts: s.list(s.struct({ name, ...deviceLists }), "The roll-outs that devices take part in, by name."),
        }),
      ),
      rpc: { command: "device-overview", field: "Json" },
      http: { route: "GET /v1/devices", summary: "Counts the devices that report to the gateways, by version." },
      run: ({ node }: Call) => node.devices(),
    }),
  },
} satisfies OperationTable;
