/** `hearsay devices`: what the gateways know about the devices of the pool. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { json, parseFormat, table } from "@hearsay/agent/cli/output";
import type { Call } from "@hearsay/agent/cli/spec";
import type { DeviceOverview } from "../node/model/rollout-api.ts";
import { ROLLOUT_OPERATIONS } from "../operations.ts";

export async function run(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const overview = await withHearsayAgent(call, "Error counting devices", "does not support devices", (client) =>
    client.of(ROLLOUT_OPERATIONS).devices(),
  );
  call.io.out(format === "json" ? json(overview) : text(overview));
  return 0;
}

function text({ gateways, devices, away, rollouts }: DeviceOverview): string {
  if (gateways === 0) return "No gateway has seen a device. To make an agent a gateway, start it with -devices.\n";
  const facts = [
    ["devices", `${devices}, plus ${away} that have missed more than three wake-ups`],
    ["gateways", String(gateways)],
  ];
  const versions = rollouts.flatMap(({ name, versions: all }) =>
    all.map(({ version, devices: count, healthy }) => [name, version, String(count), String(healthy)]),
  );
  const problems = rollouts.flatMap((one) => one.problems.map(({ device, problem }) => [one.name, device, problem]));
  const parts = [table(facts)];
  if (versions.length > 0) parts.push(table([["ROLL-OUT", "VERSION", "DEVICES", "HEALTHY"], ...versions]));
  if (problems.length > 0) parts.push(table(problems));
  return parts.join("\n");
}
