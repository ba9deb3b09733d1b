/** `hearsay rollout start`, `status`, `wait`, `pause`, `resume`, `stop`, `back` and `key`. */

import { setTimeout as sleep } from "node:timers/promises";
import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { json, parseFormat, printable, table } from "@hearsay/agent/cli/output";
import { type Call, CommandError, UsageError } from "@hearsay/agent/cli/spec";
import { clockText, dateText } from "@hearsay/agent/cli/time-text";
import { formatDuration, parseDuration } from "@hearsay/agent/duration";
import type { CallsOf } from "@hearsay/agent/rpc/client/operation-calls";
import type { RolloutDevices, RolloutFindings, RolloutStartOptions, RolloutStatus } from "../node/model/rollout-api.ts";
import { followRollout } from "../node/progress/follow.ts";
import { ROLLOUT_OPERATIONS, type RolloutChange } from "../operations.ts";

const EXIT_CODES = { complete: 0, back: 3, stopped: 4 } as const;

const ask = <T>(
  call: Call,
  failing: string,
  use: (rollouts: CallsOf<typeof ROLLOUT_OPERATIONS>) => Promise<T>,
): Promise<T> =>
  withHearsayAgent(call, failing, "does not support roll-outs", (client) => use(client.of(ROLLOUT_OPERATIONS)));

export async function start(call: Call): Promise<number> {
  const [name, version] = call.args as [string, string];
  const options = startOptions(call);
  const started = await ask(call, "Error starting the roll-out", async (rollouts) => {
    await rollouts.start({ name, version, options });
    return rollouts.status({ name });
  });
  if (started?.version !== version) throw new CommandError(`Another roll-out of ${name} has replaced this one`);
  const { from = "none: no member or device has another version that is known to work", stages } = started;
  const facts = [
    ["started", `${name} ${version}`],
    ["old version", from],
    ["stages", stages.map(shareText).join(", ")],
  ];
  call.io.out(table([...facts, ...termsOf(started)]));
  for (const warning of started.warnings ?? []) call.io.err(`Warning: ${printable(warning)}\n`);
  return 0;
}

export function wait(call: Call): Promise<number> {
  const name = call.args[0]!;
  return ask(call, "Error following the roll-out", async (rollouts) => {
    const first = await rollouts.status({ name });
    if (!first) throw new CommandError(`No roll-out found for ${name}`);
    let line = "";
    const source = { read: () => rollouts.status({ name }), now: () => performance.now(), pause: sleep };
    const last = await followRollout(first, source, (status) => {
      const next = progressText(status);
      if (next !== line) call.io.out(`${clockText(new Date()).slice(0, 8)}  ${printable(next)}\n`);
      line = next;
    });
    if (!last) {
      call.io.err(`Another roll-out of ${name} has replaced this one\n`);
      return EXIT_CODES.stopped;
    }
    call.io.out(`\n${text(last)}`);
    return EXIT_CODES[last.phase];
  });
}

export async function key(call: Call): Promise<number> {
  const { publicKey, isKept } = await withHearsayAgent(
    call,
    "Error reading the key",
    "cannot sign roll-outs",
    (client) => client.of(ROLLOUT_OPERATIONS).key(),
  );
  call.io.out(`${publicKey}\n`);
  if (!isKept)
    call.io.err(
      "Warning: the agent will get a new key when it restarts; start it with -files-dir, or -identity-file if it signs claims\n",
    );
  return 0;
}

export async function change(call: Call): Promise<number> {
  const verb = call.command.name.split(" ")[1]!.replace("rollback", "back") as RolloutChange;
  await ask(call, "Error", (rollouts) => rollouts.change({ name: call.args[0]!, change: verb }));
  return 0;
}

export async function status(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const [name] = call.args;
  const found = await ask(call, "Error reading roll-outs", async (rollouts) => {
    const names = name === undefined ? await rollouts.names() : [name];
    return (await Promise.all(names.map((one) => rollouts.status({ name: one })))).filter((one) => one !== undefined);
  });
  if (name === undefined) {
    const list = found.length === 0 ? "No roll-outs\n" : table([["NAME", "VERSION", "STATE"], ...found.map(summary)]);
    call.io.out(format === "json" ? json({ rollouts: found }) : list);
    return 0;
  }
  const [one] = found;
  if (!one) throw new CommandError(`No roll-out found for ${name}`);
  call.io.out(format === "json" ? json(one) : text(one));
  return 0;
}

function startOptions({ flags }: Call): RolloutStartOptions {
  const [stages, healthy, atLeast, most] = ["stages", "healthy", "at-least", "most"].map((name) => flags.text(name));
  const forMs = readTime("for", flags.text("for"));
  const applyTimeoutMs = readTime("apply-timeout", flags.text("apply-timeout"));
  if (atLeast !== undefined && !/^[1-9]\d*$/.test(atLeast))
    throw new UsageError(`-at-least must be a positive integer, received "${atLeast}"`);
  return {
    ...(stages === undefined ? {} : { stages: stages.split(",").map((one) => readShare("stages", one)) }),
    ...(healthy === undefined ? {} : { healthy: readShare("healthy", healthy) }),
    ...(forMs === undefined ? {} : { forMs }),
    ...(atLeast === undefined ? {} : { atLeast: Number(atLeast) }),
    ...(most === undefined ? {} : { aggregate: readLimit(most) }),
    ...(applyTimeoutMs === undefined ? {} : { applyTimeoutMs }),
    ...(flags.text("require-files") === undefined ? {} : { requireFiles: flags.on("require-files") }),
  };
}

function readTime(flag: string, word: string | undefined): number | undefined {
  const ms = word === undefined ? undefined : parseDuration(word);
  if (word !== undefined && ms === undefined)
    throw new UsageError(`-${flag} must be a duration such as 5m, received "${word}"`);
  return ms;
}

/** Reads `12.5%`. */
function readShare(flag: string, word: string): number {
  const [, percent] = /^\s*(\d+(?:\.\d+)?)%\s*$/.exec(word) ?? [];
  const share = Number(percent) / 100;
  if (share > 0 && share <= 1) return share;
  throw new UsageError(`-${flag} must be a percentage such as 10%, received "${word}"`);
}

/** Reads `error-rate=0.01`. */
function readLimit(word: string): { name: string; most: number } {
  const [, name, number] = /^(.+)=(-?\d+(?:\.\d+)?)$/.exec(word) ?? [];
  if (name !== undefined) return { name, most: Number(number) };
  throw new UsageError(`-most must be an aggregate and a number, such as error-rate=0.01, received "${word}"`);
}

const shareText = (share: number): string => `${Number((share * 100).toPrecision(3))} %`;

/** `running, stage 2 of 3 (10 %)` */
function phaseText({ phase, stage, stages, reason, devices }: RolloutStatus): string {
  const place = `stage ${Math.max(stage, 1)} of ${stages.length} (${shareText(stages[Math.max(stage, 1) - 1]!)})`;
  if (phase === "complete") return phase;
  const back = devices?.remaining ? "rollback incomplete" : "rolled back";
  return `${phase === "back" ? back : phase}, ${place}${reason === undefined ? "" : `: ${reason}`}`;
}

/** `99 % healthy for 5m` */
function gateText({ healthy, forMs, atLeast, aggregate }: RolloutStatus): string {
  const fewest = atLeast > 1 ? `, at least ${atLeast} members` : "";
  const limit = aggregate ? `, ${aggregate.name} at most ${aggregate.most}` : "";
  return `${shareText(healthy)} healthy for ${formatDuration(forMs)}${fewest}${limit}`;
}

const stageText = ({ healthy, unhealthy, pending, failed }: RolloutStatus["members"]): string =>
  `${healthy} healthy, ${unhealthy} unhealthy, ${pending} pending, ${failed} failed`;

const versionTable = (versions: RolloutDevices["versions"]): string =>
  table([
    ["VERSION", "DEVICES", "HEALTHY"],
    ...versions.map(({ version, devices, healthy }) => [version, String(devices), String(healthy)]),
  ]);

const summary = (status: RolloutStatus): string[] => [status.name, status.version, phaseText(status)];

function termsOf(status: RolloutStatus): string[][] {
  const { applyTimeoutMs, requireFiles } = status;
  return [
    ["gate", gateText(status)],
    ...(applyTimeoutMs === undefined
      ? []
      : [["time limit", `${formatDuration(applyTimeoutMs)} to fetch and apply the version`]]),
    ...(requireFiles ? [["files", "required"]] : []),
  ];
}

/** Number of members and devices that have the version of the roll-out. */
function havingVersion({ version, versions, devices }: RolloutStatus): number {
  const isNew = (one: { version: string }) => one.version === version;
  return (versions.find(isNew)?.members ?? 0) + (devices?.remaining ?? devices?.versions.find(isNew)?.devices ?? 0);
}

/** `running, stage 2 of 3 (10 %); 4 of 40 have 1.5; 1 unhealthy` */
function progressText(status: RolloutStatus): string {
  const { version, versions, members, devices } = status;
  const counts = [...versions.map((one) => one.members), ...(devices?.versions ?? []).map((one) => one.devices)];
  const parts = [
    phaseText(status),
    `${havingVersion(status)} of ${counts.reduce((sum, one) => sum + one, 0)} have ${version}`,
  ];
  for (const state of ["unhealthy", "failed"] as const) {
    const count = members[state] + (devices?.[state] ?? 0);
    if (count > 0) parts.push(`${count} ${state}`);
  }
  return parts.join("; ");
}

function findingsTable(title: string, { count, first }: RolloutFindings): string {
  const rows = first.map(({ name, isDevice, state, text }) => [isDevice ? `${name} (device)` : name, state, text]);
  return `${table([[title, "STATE", "REASON"], ...rows])}${count > first.length ? `and ${count - first.length} more\n` : ""}`;
}

function text(status: RolloutStatus): string {
  const { name, version, from, time, members, versions, findings, causes, warnings = [], devices } = status;
  // Devices alone take the place of the members.
  const isForDevices = devices !== undefined && versions.length === 0;
  const facts = [
    ["roll-out", `${name} ${version}${from === undefined || from === version ? "" : `, before ${from}`}`],
    ["started", `${dateText(time)} ${clockText(time).slice(0, 8)}`],
    ["state", phaseText(status)],
    ...termsOf(status),
  ];
  // After a rollback, the members of the stage are not meant to have the version.
  if (status.phase === "back") facts.push(["rollback", `${havingVersion(status)} still on ${version}`]);
  else facts.push(["this stage", stageText(isForDevices ? devices : members)]);
  if (devices && !isForDevices && status.phase !== "back") facts.push(["devices", stageText(devices)]);
  facts.push(...warnings.map((warning) => ["warning", warning]));
  if (status.phase === "running" && devices?.isLearning)
    facts.push(["waiting", "for all devices to check in after a gateway change"]);
  const parts = [table(facts)];
  const counts = versions.map((one) => [one.version, String(one.members), String(one.healthy)]);
  if (!isForDevices) parts.push(table([["VERSION", "MEMBERS", "HEALTHY"], ...counts]));
  if (devices) parts.push(versionTable(devices.versions));
  if (findings?.count) parts.push(findingsTable("NOW", findings));
  if (causes?.count) parts.push(findingsTable(status.phase === "back" ? "AT THE ROLLBACK" : "AT THE STOP", causes));
  return parts.join("\n");
}
