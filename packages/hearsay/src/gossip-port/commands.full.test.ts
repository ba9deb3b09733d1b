/** The command line against library members, and the limits of the key's power. */

import { randomBytes } from "node:crypto";
import { RpcClient, RpcError } from "@hearsay/agent/rpc/client/client";
import { RpcConnection } from "@hearsay/agent/rpc/client/connection";
import { COMMANDS } from "@hearsay/agent/rpc/commands/commands";
import { operationCommands } from "@hearsay/agent/rpc/commands/operation-commands";
import { STATE_OPERATIONS } from "@hearsay/features/state/operations";
import { agentHealthKey } from "@hearsay/node/options/options";
import { expect, onTestFinished, test, vi } from "vitest";
import { operations } from "../../../agent/test/composed.ts";
import { main } from "../command-line.ts";
import type { NodeOptions } from "../index.ts";
import { KEY, startMember } from "./testing/members.ts";

const until = (check: () => unknown) => vi.waitUntil(check, { timeout: 20_000 });

test("the commands read and write through a member, which logs each write and sees no join", async () => {
  const a = await startMember("a");
  const b = await startMember("b", { seeds: a.seeds });
  const c = await startMember("c", { seeds: a.seeds });
  await until(() => a.node.alive().length === 2);
  c.crash();
  await until(() => [a, b].every(({ node }) => node.member("c")?.status === "failed"));
  const out = async (line: string) => (await a.run(line)).out;

  expect(await a.run("members")).toEqual({
    code: 0,
    out: expect.stringMatching(/^a .*\nb .*\nc .* failed/),
    err: `Asking a at ${a.seeds}\n`,
  });
  expect(await out("why c")).toMatch(/^c {2}failed\n.*refused/);
  expect(await out("owner key")).toMatch(`${a.node.owner("key")!.name}  `);
  expect(await out("alive")).toMatch(/^b .*\n$/);
  expect(await a.run("rollout status")).toMatchObject({ code: 0 });
  expect(await a.run("status")).toMatchObject({ code: 3, out: expect.stringMatching(/3 members, 1 in trouble\n$/) });
  expect(await a.run("health -node=c")).toMatchObject({ code: 5, err: expect.stringContaining("lists c as failed") });
  expect(await a.run("health -node=d")).toMatchObject({ code: 1, err: expect.stringContaining('no member named "d"') });
  b.node.setHealthy(false);
  expect(await a.run("health -node=b")).toMatchObject({ code: 3, out: expect.stringContaining("unhealthy: the") });
  b.node.setHealthy(true);

  // The value needs several exchanges.
  const secret = randomBytes(20_000).toString("hex");
  await a.run(`state set -shared -wait mode ${secret}`);
  expect(await out("state get -shared mode")).toBe(`${secret}\n`);
  await a.run("state delete -shared mode");
  expect([await out("counter add hits 5"), await out("counter delete hits")]).toEqual(["5\n", "5\n"]);
  await a.run(`channel publish news ${secret}`);
  await a.run("force-leave c");
  expect(a.logged.flatMap((line) => /^terminal at 127.0.0.1: (.*)/.exec(line)?.[1] ?? [])).toEqual([
    ...['state-set "mode"', 'state-delete "mode"', 'counter-add "hits"', 'counter-take "hits"'],
    ...['channel-publish "news"', 'force-leave "c"'],
  ]);
  expect(a.node.members().map(({ name, status }) => `${name} ${status}`)).toEqual(["a alive", "b alive", "c left"]);
});

test("without a logger, each write is a process warning", async () => {
  const a = await startMember("a", { logger: undefined } as never);
  using warning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  for (const line of ["counter add hits", "counter get hits", "counter add hits"]) await a.run(line);
  const text = '"a" is writing for a terminal at 127.0.0.1: counter-add "hits"';
  expect(warning.mock.calls.map(([message]) => (message as Error).message ?? message)).toEqual([text, text]);
});

test("a watch gets the changes, and ends with its member", async () => {
  const a = await startMember("a");
  await a.node.shared.set("first", 1);
  const watch = a.start("state watch -shared -initial");
  await until(() => watch.output.out.includes("first"));
  await a.node.shared.set("second", 2);
  await until(() => watch.output.out.includes("second"));
  a.crash();
  expect(await watch.ended).toMatchObject({ code: 1 });
});

test("the dashboard needs its token, and outlives the member that it has asked", async () => {
  const a = await startMember("a");
  // The command asks the oldest member. Members tell their ages at different instants, so a few milliseconds would not decide.
  await until(() => Date.now() - a.node.local().since.getTime() > 1000);
  const b = await startMember("b", { seeds: a.seeds });
  const dashboard = a.start(`dashboard -seeds=${b.seeds}`);
  onTestFinished(() => void process.emit("SIGHUP"));
  await until(() => dashboard.output.out);
  const [, url, token] = /at (\S+)#token=(\w+)/.exec(dashboard.output.out)!;
  const poll = (query = "") => fetch(`${url}v1/page?${query}`, { headers: { authorization: `Bearer ${token}` } });
  expect((await fetch(`${url}v1/page`)).status).toBe(401);
  expect(await (await poll()).json()).toMatchObject({
    self: "a",
    findings: [{ member: "b", outcome: { omitted: 0 } }],
  });
  expect(await (await poll("member=b&read=v1/self")).json()).toMatchObject({ results: [{ answer: { name: "b" } }] });
  await a.node.leave();
  expect(await (await poll()).json()).toMatchObject({ self: "b" });
  process.emit("SIGHUP");
  expect(await dashboard.ended).toMatchObject({ code: 0 });
});

const DIAGNOSIS = ["handshake", "health", "members", "members-filtered", "stats", "status", "why"];
const DATA = `state-get state-list state-watch state-set state-delete counter-get counter-list counter-add counter-take
  channel-listen channel-publish rollout-list rollout-status force-leave stop page`.split(/\s+/);
const asAgent = { [agentHealthKey]: () => ({ live: true, ready: true, reasons: [] }) } as NodeOptions;

test.each<[string, NodeOptions, string[]]>([
  ["a program", {}, [...DIAGNOSIS, ...DATA]],
  ["an agent", asAgent, DIAGNOSIS],
  ["an unencrypted member", { insecure: true }, DIAGNOSIS],
  ["a member that accepts unencrypted messages", { verifyIncoming: false }, DIAGNOSIS],
  ["a member that signs beside members that may enforce", { signedClaims: "observe" }, DIAGNOSIS],
  ["a member that enforces claims", { signedClaims: "enforce" }, DIAGNOSIS],
])("of all commands of an agent, %s serves only its list", async (_, options, expected) => {
  const a = await startMember("a", options);
  const served = new Set<string>();
  const commands = [...COMMANDS.keys(), ...operationCommands(operations).keys(), "page"];
  for (const command of commands.filter((name) => !/-(region|all)$/.test(name))) {
    const connection = new RpcConnection(await a.openStream(), 10_000);
    await connection.call({ command: "handshake", body: { Version: 1 } });
    // A served command answers, or ends the session because of its invalid body.
    const reply = await connection.call({ command, body: 1 }).catch(() => undefined);
    if (!/its gossip port/.test(reply?.header.error ?? "")) served.add(command);
    connection.close();
  }
  expect([...served].sort()).toEqual(expected.toSorted());
});

test("a terminal does not write a member's own keys", async () => {
  const a = await startMember("a");
  await a.node.state.set("endpoint", "genuine");
  for (const line of ["state set endpoint forged", "state delete endpoint"])
    expect(await a.run(line)).toMatchObject({ code: 1, err: expect.stringContaining("add -shared") });
  await using client = await a.openClient();
  const forged = client.of(STATE_OPERATIONS).set({ member: "a", key: "endpoint", value: "forged" });
  await expect(forged).rejects.toThrow("only the member itself");
  expect((await a.run("state get endpoint")).out).toBe("genuine\n");
});

test("without encryption, health has codes without messages", async () => {
  const a = await startMember("a", { insecure: true });
  const b = await startMember("b", { insecure: true, seeds: a.seeds });
  await until(() => a.node.alive().length === 1);
  b.node.setHealthy(false);
  expect((await b.run("health")).out).toBe("not ready\n  unhealthy\n");
  for (const { run } of [a, b]) expect((await run("status")).out).toContain("not ready\n  unhealthy\n");
  expect((await a.run("dashboard")).err).toContain("because its pool is not encrypted");
});

test("a member that is switched off, another key and another label each give one line", async () => {
  const [on, off] = [await startMember("on"), await startMember("off", { remoteCommands: false })];
  const failure = (text: string) => ({ code: 1, out: "", err: expect.stringMatching(`^[^\n]*${text}[^\n]*\n$`) });
  expect(await off.run("members")).toEqual(failure("remoteCommands is off"));
  const otherKey = { HEARSAY_ENCRYPT_KEY: randomBytes(32).toString("base64") };
  expect(await on.run("members", otherKey)).toEqual(failure("another key or label"));
  expect(await on.run("members -label=other")).toEqual(failure("another key or label"));
  expect(await on.run(`members -rpc-addr=${on.seeds}`)).toEqual(failure("cannot be combined with -rpc-addr"));
});

test("only without an agent, and without its address, a command asks the pool; health asks no seed", async () => {
  const a = await startMember("a");
  using _ = vi.spyOn(RpcClient, "connect").mockRejectedValue(new RpcError("UNREACHABLE", "refused"));
  const env = { HEARSAY_ENCRYPT_KEY: KEY, HEARSAY_BIND: "127.0.0.1:0", HEARSAY_SEEDS: a.seeds[0] };
  const run = (line: string, more = {}) => main(line.split(" "), { out() {}, err() {}, env: { ...env, ...more } });
  expect([await run("members"), await run("members", { SERF_RPC_ADDR: "agent:1" })]).toEqual([0, 1]);
  expect([await run("tags -set=a=b"), await run("leave"), await run("query -node=a ping")]).toEqual([1, 1, 1]);
  expect([await run("health"), await run("health", { HEARSAY_BIND: a.seeds[0] })]).toEqual([5, 0]);
});
