import { syncBuiltinESMExports } from "node:module";
import { release, totalmem } from "node:os";
import hooks from "node:perf_hooks";
import type { Member } from "hearsay";
import { expect, test, vi } from "vitest";
import { mergeConfig } from "../../test/composed.ts";
import { memberRecord, showMembers } from "../../test/members.ts";
import { startNode } from "../../test/pool.ts";
import { withoutWaits } from "../../test/sleeps.ts";
import { VERSION } from "../version.ts";
import { type DebugSource, debugFiles } from "./debug-files.ts";

test("the evidence of the own member, and of the 100 others that changed last", async () => {
  const node = await startNode("own");
  const members = [node.local()];
  showMembers(node, members);
  for (let i = 0; i < 103; i++) {
    const state = i === 102 ? "alive" : i % 2 === 0 ? "dead" : "suspect";
    members.push(memberRecord(`n${i}`, { state, since: new Date(i * 1000) }));
  }
  node.why = (name) => ({ name, member: undefined, summary: name, evidence: [] });
  const source = {
    node,
    config: mergeConfig([]),
    logBuffer: { history: () => [] },
    stats: () => ({}),
    health: () => ({}),
    metrics: async () => "",
  } as unknown as DebugSource;
  using _ = withoutWaits([]);
  const files = await debugFiles(source);
  const names = Object.keys(JSON.parse(files["evidence.json"]!));
  expect([names.length, names.slice(0, 3), names.at(-1)]).toEqual([101, ["own", "n101", "n100"], "n2"]);
  const time = { hearsay: VERSION, node: process.version, uptimeSeconds: expect.any(Number) };
  const { platform, arch } = process;
  expect(JSON.parse(files["process.json"]!)).toMatchObject({
    ...time,
    system: {
      platform,
      arch,
      release: release(),
      cpus: expect.any(Number),
      load: [0, 0, 0].map(() => expect.any(Number)),
    },
    memory: { rss: expect.any(Number), heapUsed: expect.any(Number), total: totalmem() },
  });
});

test("the node gets many turns while a report lists a large pool", async () => {
  let listed = 0;
  let mostAtOnce = 0;
  const node = await startNode("a");
  const members = [node.local()];
  showMembers(node, members);
  for (let i = 0; i < 1000; i++) {
    const member = memberRecord(`member-${i}`) as Member & { seen: number };
    members.push(Object.defineProperty(member, "seen", { enumerable: true, get: () => ++listed }));
  }
  node.why = (name) => ({ name, member: undefined, summary: "alive", evidence: [] });
  const source = {
    node,
    config: mergeConfig([]),
    logBuffer: { history: () => [] },
    stats: () => ({}),
    health: () => ({}),
    metrics: async () => "",
  } as unknown as DebugSource;
  let before = 0;
  let isDone = false;
  const look = () => {
    mostAtOnce = Math.max(mostAtOnce, listed - before);
    before = listed;
    if (!isDone) setImmediate(look);
  };
  look();
  const files = await debugFiles(source);
  isDone = true;
  expect([listed, mostAtOnce]).toEqual([1000, 100]);
  const names: string[] = JSON.parse(files["members.json"]!).map(({ name }: Member) => name);
  expect(names.sort()).toEqual(members.map(({ name }) => name).sort());
  expect(JSON.parse(files["evidence.json"]!)).toEqual({ a: { summary: "alive", evidence: [] } });
});

test("the delay of the event loop during a second, in ms, without the sampling interval", async () => {
  const ms = (value: number) => value * 1e6;
  const calls: unknown[] = [];
  const delay = {
    enable: () => calls.push("enable"),
    disable: () => calls.push("disable"),
    mean: ms(10.257),
    percentile: (of: number) => ms(of),
    max: ms(9.9),
  };
  const monitor = vi.spyOn(hooks, "monitorEventLoopDelay").mockImplementation((options) => {
    calls.push(options);
    return delay as never;
  });
  syncBuiltinESMExports();
  const waits: number[] = [];
  try {
    using _ = withoutWaits(waits);
    const source = {
      node: await startNode("a"),
      config: mergeConfig([]),
      logBuffer: { history: () => [] },
      stats: () => ({}),
      health: () => ({}),
      metrics: async () => "",
    } as unknown as DebugSource;
    const { eventLoopDelayMs } = JSON.parse((await debugFiles(source))["process.json"]!);
    expect(eventLoopDelayMs).toEqual({ mean: 0.26, p99: 89, max: 0 });
  } finally {
    monitor.mockRestore();
    syncBuiltinESMExports();
  }
  expect([calls, waits]).toEqual([[{ resolution: 10 }, "enable", "disable"], [1000]]);
});
