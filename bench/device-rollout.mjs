#!/usr/bin/env node
// @ts-check
/**
 * A roll-out with the default stages to played devices, through three real gateways: agents with encryption and state files. This process
 * plays the devices, and is the operator's member. No image is transferred. Needs a build and Linux; all traffic stays on 127.0.0.1.
 *
 *   node bench/device-rollout.mjs [--devices 100000] [--period 300] [--reboot 20] [--for 1200]
 *
 * Times are in seconds. With the defaults, a run can take an hour.
 */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { codecFor, keyringOf } from "@hearsay/node/platform/shared-parts";
import { createNode } from "hearsay";
import { root, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { PlayedFleet } from "./device-rollout/played-fleet.mjs";
import { Process, until } from "./hosts/processes.mjs";

/** @typedef {import("hearsay").HearsayNode} Node */

const rollout = "firmware";
const gatewayNames = ["g1", "g2", "g3"];
/** The run fails if the roll-out takes longer, apart from the time of its gates. */
const mostPeriods = 20;

await runMain(async () => {
  const { count, periodMs, rebootMs, forMs } = readFlags();
  const key = randomBytes(32);
  const desk = await createNode({ name: "desk", bind: "127.0.0.1:0", keys: [key.toString("base64")] });
  const agents = await startGateways(desk, key.toString("base64"));
  const gateways = new Map(gatewayNames.map((name) => [name, Number(desk.member(name)?.port)]));
  const fleet = new PlayedFleet({ rollout, count, periodMs, rebootMs, gateways, codec: codecOf(key) });
  fleet.start();

  const learnedAt = performance.now() + periodMs;
  const rows = [await measure("First check-ins", agents, fleet, async () => performance.now() < learnedAt)];
  await desk.rollouts.start(rollout, "2", { forMs });
  const stages = (await desk.rollouts.status(rollout))?.stages ?? [];
  const deadline = performance.now() + mostPeriods * periodMs + stages.length * forMs;
  for (const [index, share] of stages.entries())
    rows.push(await measure(`Stage of ${100 * share} %`, agents, fleet, () => isInStage(desk, index + 1, deadline)));

  console.log(
    "| Phase | Minutes | Requests | Unanswered | Installations | Postponed | CPU time, s | Memory, MB | Load average |",
  );
  console.log(`| --- |${" ---: |".repeat(8)}`);
  console.log(rows.join("\n"));
  return 0;
});
process.exit();

function readFlags() {
  const { values } = parseArgs({
    options: {
      devices: { type: "string", default: "100000" },
      period: { type: "string", default: "300" },
      reboot: { type: "string", default: "20" },
      for: { type: "string", default: "1200" },
    },
  });
  for (const [flag, value] of Object.entries(values))
    if (!/^[1-9]\d*$/.test(value)) throw new SetupError(`--${flag} is "${value}"; want a whole number above 0`);
  const periodMs = 1000 * Number(values.period);
  const rebootMs = 1000 * Number(values.reboot);
  if (rebootMs >= periodMs)
    throw new SetupError(`--reboot is ${values.reboot}; want less than --period (${values.period})`);
  return { count: Number(values.devices), periodMs, rebootMs, forMs: 1000 * Number(values.for) };
}

/** The codec of a pool with this key. */
function codecOf(/** @type {Buffer} */ key) {
  const settings = {
    label: "",
    compression: false,
    config: { maxPacketBytes: 1400 },
    verifyIncoming: true,
    verifyOutgoing: true,
  };
  return codecFor(/** @type {Parameters<typeof codecFor>[0]} */ (settings), keyringOf([key]));
}

/** The agents and their files end with this process.
 *  @param {Node} desk
 *  @param {string} key */
async function startGateways(desk, key) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-device-rollout-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  const command = [
    process.execPath,
    join(root, "dist/bin.js"),
    "agent",
    "-devices",
    "-rollout-operator=any",
    `-encrypt=${key}`,
  ];
  const addresses = ["-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0", `-join=127.0.0.1:${desk.port}`];
  const agents = gatewayNames.map(
    (name) => new Process([...command, ...addresses, `-node=${name}`, `-state-file=${join(folder, name)}`]),
  );
  await until("the gateways have joined", () => gatewayNames.every((name) => desk.member(name)?.status === "alive"));
  return agents;
}

/** Throws if the roll-out has failed.
 *  @param {Node} desk
 *  @param {number} stage
 *  @param {number} deadline */
async function isInStage(desk, stage, deadline) {
  const status = await desk.rollouts.status(rollout);
  if (status?.phase === "complete") return false;
  if (status?.phase === "running" && performance.now() < deadline) return status.stage <= stage;
  throw new SetupError(`the roll-out has not completed: ${JSON.stringify(status)}`);
}

/** Waits for the end of a phase, and returns its row. CPU time and memory are the highest figures of any gateway.
 *  @param {string} phase
 *  @param {readonly Process[]} agents
 *  @param {PlayedFleet} fleet
 *  @param {() => Promise<boolean>} lasts */
async function measure(phase, agents, fleet, lasts) {
  const began = performance.now();
  const cpuBefore = agents.map(({ cpuUs }) => cpuUs);
  const loads = [];
  let megabytes = 0;
  fleet.counts = { requests: 0, unanswered: 0, postponed: 0, installed: 0 };
  do {
    await sleep(1000);
    megabytes = Math.max(megabytes, ...agents.map(({ residentMb }) => residentMb));
    loads.push(Number(loadavg()[0]));
  } while (await lasts());
  const minutes = ((performance.now() - began) / 60_000).toFixed(1);
  const cpuSeconds = Math.max(...agents.map(({ cpuUs }, i) => cpuUs - Number(cpuBefore[i]))) / 1e6;
  const load = loads.reduce((sum, one) => sum + one) / loads.length;
  const { requests, unanswered, installed, postponed } = fleet.counts;
  const figures = [requests, unanswered, installed, postponed, cpuSeconds, megabytes, load];
  console.error(`${phase}: ended after ${minutes} minutes; ${unanswered} of ${requests} requests had no answer`);
  return `| ${phase} | ${minutes} | ${figures.map((figure) => Math.round(figure).toLocaleString("en-US")).join(" | ")} |`;
}
