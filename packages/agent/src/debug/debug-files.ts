/** The files of a debug report: what a bug report about an agent needs, without secrets. */
import { availableParallelism, freemem, loadavg, release, totalmem } from "node:os";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { BaseNode, Member } from "@hearsay/node/api/api";
import { REMOVED, shownConfig } from "../config/shown-config.ts";
import type { RpcHost } from "../operations/host.ts";
import { VERSION } from "../version.ts";
import { secretsOf, shownLine, shownMember } from "./without-secrets.ts";

export type DebugSource = Pick<RpcHost, "node" | "config" | "logBuffer" | "stats" | "health" | "metrics">;

/** Time for which the delay of the event loop is measured: ms. */
const MEASURED_MS = 1000;
/** Time between two samples: ms. */
const SAMPLED_MS = 10;
/** Members in one piece of a file. Each piece takes about a millisecond, after which the node gets a turn. */
const MEMBERS_AT_ONCE = 100;
/** Members whose evidence is part of the report: those that changed last. Their number can be large after a partition. */
const MAX_EXPLAINED = 100;

/** The text of a file, as a whole or in pieces. */
type Content = string | Iterable<string>;

/** Content by file name. Takes about a second. */
export async function debugFiles(source: DebugSource): Promise<Readonly<Record<string, string>>> {
  const { node, config, logBuffer } = source;
  const eventLoopDelayMs = await eventLoopDelay();
  // The configuration has the tags and the event handlers, without their secrets.
  const { tags: _, event_handlers: __, ...stats } = source.stats();
  const members = node.members();
  const contents: Readonly<Record<string, () => Content | Promise<Content>>> = {
    "process.json": () => json({ ...processFacts(), eventLoopDelayMs }),
    "config.json": () => json(shownConfig(config)),
    "health.json": () => json(source.health()),
    "stats.json": () => json(stats),
    "metrics.txt": () => source.metrics({}),
    "members.json": () => memberList(members),
    "evidence.json": () => evidence(node, members),
    "log.txt": () =>
      logBuffer
        .history()
        .map(({ text }) => `${shownLine(text, config.table)}\n`)
        .join(""),
  };
  const secrets = secretsOf(config);
  const files: Record<string, string> = {};
  for (const [name, content] of Object.entries(contents)) {
    const pieces = await content();
    files[name] = "";
    for (const piece of typeof pieces === "string" ? [pieces] : pieces) {
      files[name] += secrets.reduce((text, secret) => text.replaceAll(secret, REMOVED), piece);
      await nextTurn();
    }
  }
  return files;
}

const json = (value: unknown): string => `${JSON.stringify(value, undefined, 2)}\n`;

function processFacts(): object {
  const { platform, arch, version, uptime, memoryUsage } = process;
  return {
    hearsay: VERSION,
    node: version,
    time: new Date().toISOString(),
    uptimeSeconds: Math.round(uptime()),
    system: { platform, arch, release: release(), cpus: availableParallelism(), load: loadavg() },
    memory: { ...memoryUsage(), free: freemem(), total: totalmem() },
  };
}

async function eventLoopDelay(): Promise<Readonly<Record<string, number>>> {
  const delay = monitorEventLoopDelay({ resolution: SAMPLED_MS });
  delay.enable();
  await sleep(MEASURED_MS);
  delay.disable();
  // Node.js measures the time between two samples.
  const ms = (nanoseconds: number) => Math.max(Math.round(nanoseconds / 1e4 - SAMPLED_MS * 100) / 100, 0);
  return { mean: ms(delay.mean), p99: ms(delay.percentile(99)), max: ms(delay.max) };
}

function* memberList(members: readonly Member[]): Generator<string> {
  for (let at = 0; at < members.length; at += MEMBERS_AT_ONCE) {
    const part = json(members.slice(at, at + MEMBERS_AT_ONCE).map(shownMember));
    // Without the brackets of the part.
    yield `${at === 0 ? "[" : ","}${part.slice(1, part.lastIndexOf("\n]"))}`;
  }
  yield "\n]\n";
}

/** The evidence for members that are not alive or are suspected, and for this agent's own member. */
function* evidence(node: BaseNode, members: readonly Member[]): Generator<string> {
  const others = members.filter(({ name, state }) => name !== node.name && state !== "alive");
  const latest = others.sort((a, b) => b.since.getTime() - a.since.getTime()).slice(0, MAX_EXPLAINED);
  let head = "{";
  for (const name of [node.name, ...latest.map((member) => member.name)]) {
    const explanation = node.why(name);
    // Removed from the list meanwhile.
    if (explanation === undefined) continue;
    const part = json({ [name]: { summary: explanation.summary, evidence: explanation.evidence } });
    yield `${head}${part.slice(1, part.lastIndexOf("\n}"))}`;
    head = ",";
  }
  yield "\n}\n";
}
