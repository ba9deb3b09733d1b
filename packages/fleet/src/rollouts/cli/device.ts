/** `hearsay device`: runs a device, which is awake for a short time in each period, until it is stopped or for one wake-up. */

import { Signals } from "@hearsay/agent/cli/signals";
import { type Call, CommandError, type Flags, UsageError } from "@hearsay/agent/cli/spec";
import { ConfigError } from "@hearsay/agent/config/config";
import { withFlagRemedies } from "@hearsay/agent/config/flag-words";
import { readValue } from "@hearsay/agent/config/setting-values";
import { agentSettings } from "@hearsay/agent/config/settings";
import { isInsecure } from "@hearsay/agent/config/variables";
import { parseDuration } from "@hearsay/agent/duration";
import { AgentLog } from "@hearsay/agent/log/agent-log";
import { oneLine } from "@hearsay/agent/rpc/commands/join-error";
import type { Logger } from "@hearsay/node/api/api";
import { ONE_FOR_EACH_ITEM } from "@hearsay/node/network/target";
import type { Device } from "../../devices/node/device-api.ts";
import { commandOptions } from "../agent/rollout-handlers.ts";
import type { DeviceOptions, RolloutOptions } from "../node/model/rollout-api.ts";

export async function run({ flags, io }: Call): Promise<number> {
  const options = deviceOptions(flags, io.env);
  const commands = rolloutCommands(flags);
  const checkTimeoutMs = duration(flags, "rollout-check-timeout");
  const level = readFlag("logLevel", flags.text("log-level")) ?? "INFO";
  const format = readFlag("logFormat", flags.text("log-format")) ?? "text";
  const log = new AgentLog({ level, format, write: io.out, unread: io.outUnread });
  log.open();
  const logger = log.child("device");
  let running: Device | undefined;
  using signals = new Signals(() => running && io.err(`${JSON.stringify(running.stats())}\n`));
  const stop = new AbortController();
  const stopped = signals.next().then((word) => {
    logger.info({}, `stopping: caught signal ${word}`);
    stop.abort();
  });
  const installing = new Set<Promise<unknown>>();
  try {
    let { name = "" } = options;
    const rollouts: Record<string, RolloutOptions> = {};
    for (const [rollout, command] of commands) {
      const { signal: _, ...part } = commandOptions(() => name, rollout, command, stop.signal, checkTimeoutMs);
      rollouts[rollout] = { ...part, apply: (...given) => noted(installing, part.apply(...given)) };
    }
    const insecure = flags.text("insecure") === undefined ? isInsecure(io.env) : flags.on("insecure");
    const { createDevice } = await import("../node/devices/create-device.ts");
    await using device = await createDevice({ ...options, insecure, rollouts, logger, signal: stop.signal });
    running = device;
    ({ name } = device);
    logger.info({ device: name }, `running as ${name}`);
    logProgress(device, logger);
    if (!flags.on("once")) {
      await stopped;
      return 0;
    }
    await Promise.race([wakeOnce(device, installing), stopped]);
    return device.stats().lastContact === undefined ? 1 : 0;
  } catch (error) {
    if (stop.signal.aborted) return 1;
    const problem = withFlagRemedies((error as Error).message)
      .replace(/^bind: /, "-bind: ")
      .replace(/^keys: /, "-encrypt: ")
      .replace(/^rolloutOperators /, "-rollout-operator ")
      .replace(/^seeds\[\d+\]: /, "-join: ")
      .replace(ONE_FOR_EACH_ITEM, "repeat the flag -join for each address");
    throw new CommandError(`Error running the device: ${oneLine(problem)}`);
  }
}

async function noted(running: Set<Promise<unknown>>, installation: unknown): Promise<void> {
  const done = Promise.resolve(installation).then(() => {});
  running.add(done);
  await done.finally(() => running.delete(done));
}

function logProgress(device: Device, logger: Logger): void {
  let wokeAt = performance.now();
  device.on("awake", () => {
    wokeAt = performance.now();
    logger.debug({}, "awake");
  });
  device.on("asleep", () => {
    const seconds = ((performance.now() - wokeAt) / 1000).toFixed(1);
    logger.info({}, `asleep after ${seconds} s`);
  });
}

/** A version can take longer to install than the device stays awake. Its result is reported before the command ends. */
async function wakeOnce(device: Device, installing: ReadonlySet<Promise<unknown>>): Promise<void> {
  await device.wake();
  while (installing.size > 0) {
    await Promise.allSettled(installing);
    await device.wake();
  }
}

/** @throws UsageError */
function deviceOptions(flags: Flags, env: Readonly<Record<string, string | undefined>>): DeviceOptions {
  const seeds = flags.texts("join");
  if (seeds.length === 0)
    throw new UsageError("-join is required; specify the address of an agent started with -devices");
  const folder = flags.text("folder");
  if (flags.on("once") && folder === undefined)
    throw new UsageError("-once requires -folder, where the device keeps its name and partial downloads");
  const keys = encryptionKeys(flags, env.HEARSAY_ENCRYPT_KEY);
  const [name, bind, label, power] = ["name", "bind", "label", "power"].map((flag) => flags.text(flag));
  if (power !== undefined && power !== "mains" && power !== "battery")
    throw new UsageError(`-power must be mains or battery, received "${power}"`);
  const publishers = flags.texts("publisher");
  const operators = flags.texts("rollout-operator");
  const rolloutOperators = operators.every((key) => key === "any") ? "any" : operators;
  const periodMs = duration(flags, "period") ?? 600_000;
  const given = duration(flags, "awake") ?? 60_000;
  // A device that is awake for its whole period never sleeps, and -once would not end.
  const awakeMs = flags.on("once") ? Math.min(given, periodMs - 1) : given;
  return {
    seeds,
    files: { ...(folder === undefined ? {} : { folder }), ...(publishers.length === 0 ? {} : { publishers }) },
    ...(keys.length === 0 ? {} : { keys }),
    ...(name === undefined ? {} : { name }),
    ...(bind === undefined ? {} : { bind: /:\d+$/.test(bind) ? bind : `${bind}:0` }),
    ...(label === undefined ? {} : { label }),
    ...(power === undefined ? {} : { power }),
    ...(operators.length === 0 ? {} : { rolloutOperators }),
    awakeMs,
    periodMs,
  };
}

/** The keys of `-encrypt`, or else of the environment variable. Commas separate several keys. */
function encryptionKeys(flags: Flags, variable = ""): readonly (Uint8Array | string)[] {
  const given = flags.text("encrypt")?.split(",") ?? [];
  const keys = given.flatMap((text) => readFlag("encryptKey", text) ?? []);
  return keys.length > 0 || variable === "" ? keys : variable.split(",");
}

/** `-rollout NAME=COMMAND`. */
function rolloutCommands(flags: Flags): readonly (readonly [name: string, command: string])[] {
  return flags.texts("rollout").map((text) => {
    const [, name, command] = /^([\w.-]{1,64})=(.+)$/s.exec(text) ?? [];
    if (name !== undefined && command !== undefined) return [name, command];
    throw new UsageError(
      `-rollout must be a name and a command, such as firmware=/usr/bin/install-firmware, received "${text}"`,
    );
  });
}

function duration(flags: Flags, name: string): number | undefined {
  const text = flags.text(name);
  const ms = text === undefined ? undefined : parseDuration(text);
  if (text !== undefined && !ms) throw new UsageError(`-${name} must be a duration such as 30s, received "${text}"`);
  return ms;
}

/** A flag with the meaning that it has for agents. */
function readFlag<K extends "encryptKey" | "logLevel" | "logFormat">(
  setting: K,
  text: string | undefined,
): (typeof agentSettings)[K]["default"] | undefined {
  const { flag } = agentSettings[setting];
  if (text === undefined) return undefined;
  try {
    return readValue(agentSettings[setting], `-${flag![0]}`, text) as (typeof agentSettings)[K]["default"];
  } catch (error) {
    if (error instanceof ConfigError) throw new UsageError(error.message);
    throw error;
  }
}
