/** Runs the JavaScript samples of the manual unchanged, with nodes on loopback. */

import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import { join } from "node:path";
import express from "express";
import type { HearsayNode, NodeOptions } from "hearsay/api";
import { optionsFromEnv, schedule } from "hearsay/app";
import { createDashboard } from "hearsay/dashboard";
import { createNode } from "hearsay/node";
import { afterAll, afterEach, expect, onTestFinished, test, vi } from "vitest";
import { freePort } from "../../../tests/loopback.ts";
import { ok } from "../../agent/test/running-agents.ts";
import { NodeError } from "./api/errors.ts";

const folder = mkdtempSync(join(os.tmpdir(), "hearsay-samples-"));
const open: HearsayNode[] = [];
const key = Buffer.alloc(32, 1);
const env = { HEARSAY_SEEDS: "10.0.0.1", HEARSAY_ENCRYPT_KEY: key.toString("base64") };
vi.stubEnv("HEARSAY_ENCRYPT_KEY", env.HEARSAY_ENCRYPT_KEY);

afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()));
});
afterAll(() => rmSync(folder, { recursive: true }));

/** `createNode` for samples, with the addresses and files of this test and without a worker thread. */
async function create(options: NodeOptions = {}): Promise<HearsayNode> {
  const { isolate: _, snapshotPath, ...others } = options;
  const node = await createNode({
    ...others,
    bind: "127.61.9.1:0",
    profile: "local",
    seeds: open.slice(0, 1).map(({ port }) => `127.61.9.1:${port}`),
    ...(snapshotPath === undefined ? {} : { snapshotPath: join(folder, "snapshot") }),
  });
  open.push(node);
  return node;
}

function samples(page: string): string[] {
  const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), "utf8");
  return [...text.matchAll(/^```js\n(.*?)^```/gms)].map(([, program]) => program!);
}

/** The samples of a page without the whole programs of the guides, which the tests in `interop/programs` run. */
function fragments(page: string): string[] {
  return samples(page).filter((program) => !(page.startsWith("guides/") && program.includes("await run(")));
}

/**
 * Runs a program with the given imports and free variables.
 * @param results names of the program that are returned
 */
async function run<T>(program: string, given: Record<string, unknown>, results = ""): Promise<T> {
  const names = { optionsFromEnv: () => optionsFromEnv(env), ...given };
  const plain = program.replaceAll(/^import .*\n/gm, "").replaceAll(/^using /gm, "const ");
  const AsyncFunction = (async () => {}).constructor as new (...texts: string[]) => (...args: unknown[]) => Promise<T>;
  return new AsyncFunction(...Object.keys(names), `{ ${plain}\n return { ${results} }; }`)(...Object.values(names));
}

/** The sample of a page that has this text. */
function sample(page: string, text: string): string {
  const found = samples(page).filter((program) => program.includes(text));
  expect(found, text).toHaveLength(1);
  return found[0]!;
}

const silent = { log() {}, error() {} };

test("production/dashboard.md", async () => {
  const program = sample("production/dashboard.md", "createDashboard").replace("app.listen(3000", "app.listen(0");
  const names = { express, createNode: create, createDashboard, process: { env: { DASHBOARD_TOKEN: "sesame" } } };
  const { server } = await run<{ server: Server }>(program, { ...names, run() {}, console: silent }, "server");
  onTestFinished(() => void server.close());
  await expect.poll(() => server.listening).toBe(true);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/admin/pool/v1/self`;
  expect(await (await fetch(url, { headers: { authorization: "Bearer sesame" } })).json()).toMatchObject({
    name: "web-1",
  });
});

test("guides/replicated-state.md and counters.md", async () => {
  const node = await create({ name: "docs", stateFile: join(folder, "a") });
  // The samples survive a shortage of file descriptors.
  using _ = vi.spyOn(process, "memoryUsage").mockImplementation(() => {
    throw new Error("EMFILE");
  });
  const programs = [...fragments("guides/replicated-state.md"), ...fragments("guides/counters.md")];
  expect(programs.length).toBeGreaterThanOrEqual(6);
  for (const program of programs) {
    await run(program, { node, os, console: silent });
  }
  expect(node.shared.get("feature/search")).toEqual({ enabled: false });
  expect([node.counter("jobs-done").value(), node.aggregates()]).toEqual([0n, ["load"]]);
});

const pages = [
  "reference/options.md",
  "guides/members.md",
  "guides/user-events-and-queries.md",
  "guides/channels.md",
  "guides/requests.md",
  "production/encryption.md",
  "reference/errors.md",
  "fleets/rollouts.md",
];

test.each(pages)("%s", async (page) => {
  // Some samples send to all zones.
  const wan = `127.61.9.1:${await freePort("127.61.9.1")}`;
  const zones = page === "guides/channels.md" ? { tags: { zone: "eu" }, levels: { bind: wan, seeds: [wan] } } : {};
  const node = await create({ name: "docs", keys: [key], tags: { role: "web" }, rolloutOperators: "any", ...zones });
  const signal = AbortSignal.abort();
  const names = { node, createNode: create, NodeError, old: key, os, signal, seeds: [], console: silent };
  const programs = fragments(page);
  expect(programs.length).toBeGreaterThan(0);
  for (const program of programs) {
    await run(program.replace("timeout: 2000", "timeout: 50"), names);
    await Promise.all(open.splice(1).map((other) => other.close()));
  }
});

test("guides/user-events-and-queries.md: the listener answers, and survives a query whose deadline has passed", async () => {
  const node = await create({ name: "docs" });
  const error = vi.fn();
  await run(sample("guides/user-events-and-queries.md", "query.respond"), { node, os, console: { error } });
  const senders: string[] = [];
  for await (const { from } of node.query("load", undefined, { timeout: 60_000, endEarly: true })) senders.push(from);
  expect(senders).toEqual(["docs"]);

  const blockEventLoop = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60);
  node.prependListener("query", blockEventLoop);
  node.query("load", undefined, { timeout: 50 });
  await expect.poll(() => error.mock.calls).toMatchObject([[{ code: "TOO_LATE" }]]);
});

test("production/signed-claims.md: the listed members meet, and an unlisted one is refused", async () => {
  const page = readFileSync(new URL("../../../docs/production/signed-claims.md", import.meta.url), "utf8");
  const [, path] = /^hearsay identity init (\S+)$/m.exec(page)!;
  let program = sample("production/signed-claims.md", "memberKeys");
  expect(program).toContain(`identityFile: "${path}"`);
  for (const n of [1, 2])
    program = program.replace(`KEY_${n}`, (await ok("identity", "init", join(folder, `web-${n}`))).trim());
  for (const name of ["web-1", "web-2", "stranger"]) {
    const createNode = (options: NodeOptions) => create({ ...options, name, identityFile: join(folder, name) });
    await run(program, { createNode });
  }
  const [one, two, stranger] = open;
  await expect.poll(() => [one!.member("web-2")?.proven, two!.member("web-1")?.proven]).toEqual([true, true]);
  await expect.poll(() => stranger!.health().reasons.map(({ code }) => code)).toContain("refused");
  expect(one!.member("stranger")).toBeUndefined();
});

test("start/getting-started.md", async () => {
  const lines: unknown[][] = [];
  const [program] = samples("start/getting-started.md");
  const start = (name: string, variables: Record<string, string> = env) => {
    const process = { argv: ["node", "member.mjs", name], pid: `${name}-pid` };
    const log = (...words: unknown[]) => lines.push([name, ...words]);
    const createNode = (options: NodeOptions) => create({ ...options, name });
    const app = { optionsFromEnv: () => optionsFromEnv(variables), run: (node: HearsayNode) => node.ready() };
    return run<{ node: HearsayNode }>(program!, { ...app, createNode, process, console: { log } }, "node");
  };
  for (const variables of [{ HEARSAY_SEEDS: "10.0.0.1" }, { ...env, HEARSAY_ENCRYPT_KEY: "" }])
    await expect(start("keyless", variables)).rejects.toThrow(/HEARSAY_ENCRYPT_KEY: is not set.*keygen/);
  await start("one");
  const two = await start("two");
  await expect.poll(() => lines).toContainEqual(["one", "member-join", "two"]);
  expect(lines).toContainEqual(["two", "one is process one-pid"]);
  await two.node.leave();
  await expect.poll(() => lines).toContainEqual(["one", "member-leave", "two"]);
});

test("production/health-checks.md", async () => {
  let handle: (request: object, response: object) => void = () => {};
  const createServer = (handler: typeof handle) => {
    handle = handler;
    return { listen() {} };
  };
  const statuses: number[] = [];
  const response = { writeHead: (status: number) => ({ end: () => statuses.push(status) }) };
  await create({ name: "other", keys: [key] });
  const { node } = await run<{ node: HearsayNode }>(
    sample("production/health-checks.md", "createServer"),
    { createNode: create, createServer, run() {} },
    "node",
  );
  await expect.poll(() => node.health().ready).toBe(true);
  handle({}, response);
  await node.leave();
  handle({}, response);
  expect(statuses).toEqual([200, 503]);
});

test("guides/recipes.md: wait for other members", async () => {
  const node = await create({ name: "web-1", tags: { role: "web" } });
  let isOver = false;
  const program = run(sample("guides/recipes.md", "length >= 2"), { node }).then(() => (isOver = true));
  await create({ name: "web-2", tags: { role: "web" } });
  await expect.poll(() => node.alive({ role: "web" }).length).toBe(1);
  expect(isOver).toBe(false);
  // A member can also get the tag later, or refute a suspicion.
  const third = await create({ name: "web-3" });
  await expect.poll(() => node.alive().length).toBe(2);
  await third.setTags({ role: "web" });
  await program;
});

test("guides/recipes.md: cache invalidation", async () => {
  const stored = new Map([["a", 1]]);
  const database = {
    get: async (key: string) => stored.get(key),
    set: async (key: string, value: number) => stored.set(key, value),
  };
  interface Cache {
    load(key: string): Promise<number>;
    save(key: string, value: number): Promise<void>;
  }
  const program = sample("guides/recipes.md", "invalidate");
  const start = async (name: string) => run<Cache>(program, { node: await create({ name }), database }, "load, save");
  const [one, two] = [await start("one"), await start("two")];
  await expect.poll(() => open[0]!.members().length).toBe(2);
  expect([await one.load("a"), await two.load("a")]).toEqual([1, 1]);
  await two.save("a", 2);
  await expect.poll(() => one.load("a")).toBe(2);
  await expect.poll(() => two.load("a")).toBe(2);
});

test("guides/hand-over.md: a drain saves with the epoch of the load", async () => {
  const node = await create({ tags: { role: "web" } });
  const query = vi.fn(async (_text: string, _values: unknown[]) => ({ rows: [{ text: "> ", epoch: 7 }] }));
  await run(sample("guides/hand-over.md", "onRelease"), { node, database: { query } });
  await node.ring({ role: "web" }).drain();
  expect(query.mock.calls.map(([, values]) => values)).toEqual([["readme"], ["readme", "> Hello", 7]]);
});

test("guides/sharding.md: the first of two members forgets the keys that have moved", async () => {
  async function start(name: string) {
    const node = await create({ name, tags: { role: "web" } });
    const names = { node, ring: node.ring({ role: "web" }), console: { log() {} } };
    const program = fragments("guides/sharding.md").join("\n");
    return run<{ profiles: Map<string, object> }>(program, names, "profiles");
  }
  const { profiles } = await start("alice");
  profiles.set("user:1", {}).set("user:2", {});
  await start("bob");
  await expect.poll(() => [...profiles.keys()]).toEqual(["user:2"]);
});

test("guides/scheduled-jobs.md: the jobs run, the long one stops at its signal, and a closed job frees its name", async () => {
  const page = "guides/scheduled-jobs.md";
  const createNode = (options: NodeOptions) => create({ ...options, stateFile: join(folder, options.stateFile!) });
  const process = { argv: ["node", "jobs.mjs", "alice"] };
  const mkdir = (path: string, options: object) => mkdirSync(join(folder, path), options);
  const { node } = await run<{ node: HearsayNode }>(sample(page, "stateFile"), { createNode, mkdir, process }, "node");
  const log = vi.fn();
  const spy = vi.fn(schedule);
  const names = { node, schedule: spy, console: { log } };

  /** Stands in for Croner, with a tick each second. */
  class Cron {
    nextRun = (after: Date) => new Date((Math.floor(after.getTime() / 1000) + 1) * 1000);
  }
  await run(sample(page, "Cron"), { ...names, Cron });
  await expect.poll(() => log.mock.lastCall?.[0]).toMatch(/^backup of .*\.000Z$/);

  const controller = new AbortController();
  for (let i = 0; i < 2; i++) {
    await run(sample(page, "throwIfAborted"), { ...names, setTimeout: () => controller.abort() });
    await spy.mock.results.at(-1)!.value.close();
  }
  const importPages = spy.mock.lastCall![3];
  await expect(importPages({ time: new Date(), signal: controller.signal })).rejects.toThrow("aborted");
});

test("guides/recipes.md: a job that must run once finishes an interrupted tick, and no finished one", async () => {
  const row = { token: 0, expires: -1, finished: -1 };
  let now = 0;
  async function query(text: string, [time, token]: [number, number]) {
    if (text.startsWith("SELECT")) return { rows: row.finished >= time ? [{}] : [] };
    if (token === row.token) Object.assign(row, { finished: time, expires: now });
    if (token !== undefined || row.finished >= time || row.expires >= now) return { rows: [] };
    row.expires = now + 300_000;
    return { rows: [{ token: ++row.token }] };
  }
  const [first, later] = [new AbortController(), new AbortController()];
  const sendInvoices = vi.fn(async () => first.abort());
  const schedule = vi.fn();
  const names = { node: {}, database: { query }, sendInvoices, schedule, setTimeout: (ms: number) => (now += ms) };
  await run(sample("guides/recipes.md", "takeLease"), names);
  const attempt = ({ signal }: AbortController) => schedule.mock.calls[0]![3]({ time: 7, signal });
  await expect(attempt(first)).rejects.toThrow("aborted");
  await attempt(later);
  await attempt(later);
  expect([sendInvoices.mock.calls.length, row]).toMatchObject([2, { token: 2, finished: 7 }]);
});
