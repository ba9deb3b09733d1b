/** Members, tags, joins, coordinates and encryption keys over HTTP. */
import { keyInUse } from "@hearsay/node/keys/device-count";
import { expect, test, vi } from "vitest";
import { TestHost } from "../../../test/host.ts";
import { HttpTest } from "../../../test/http-server.ts";
import { showCoordinates } from "../../../test/members.ts";
import { AgentPool } from "../../../test/pool.ts";
import { POOL_ROUTES } from "./pool.ts";

function withMembers(options: { readonly keys?: readonly string[] } = {}) {
  const web = { ...options, tags: { role: "web" } };
  return HttpTest.start({
    members: [
      { ...options, name: "a" },
      { ...web, name: "b" },
      { ...web, name: "c", hasFailed: true },
    ],
  });
}

test("members", async () => {
  await using agent = await withMembers();
  const names = async (route: string) =>
    (await agent.ask(route)).body.members.map(({ name }: { name: string }) => name);
  expect(await names("GET /v1/members")).toEqual(["a", "b", "c"]);
  expect(await names("GET /v1/members?status=failed")).toEqual(["c"]);
  expect(await names("GET /v1/members?tag=role=web")).toEqual(["b", "c"]);
  expect(await names("GET /v1/alive?tag=role=web")).toEqual(["b"]);
  expect(await agent.ask("GET /v1/self")).toMatchObject({ body: { name: "a" } });
  expect(await agent.ask("GET /v1/owner/user%3A42?tag=role=web")).toMatchObject({ body: { name: "b" } });
  expect(await agent.ask("GET /v1/owner/user%3A42?tag=role=db")).toMatchObject({
    status: 404,
    body: { code: "NO_OWNER" },
  });
});

test("the stream of live members", async () => {
  await using agent = await withMembers();
  const lists = agent.events("GET /v1/alive-changes?tag=role=web");
  const { body } = await agent.ask("GET /v1/alive?tag=role=web");
  expect((await lists.next()).value).toMatchObject({ event: "alive", data: body });
  await agent.pool.fail("b");
  expect((await lists.next()).value).toMatchObject({ event: "alive", data: { members: [] } });
  expect(await agent.ask("GET /v1/alive-changes?tag=role")).toMatchObject({ status: 400 });
});

test("the evidence for a member's status", async () => {
  await using agent = await withMembers();
  const ping = { at: 1, incarnation: 1, type: "ping-unanswered", seqNo: 7, elapsedMs: 500, time: new Date(0) } as const;
  vi.spyOn(agent.node, "why").mockReturnValueOnce({
    name: "c",
    member: undefined,
    summary: "failed at …",
    evidence: [ping],
  });
  const { at: _, ...fields } = { ...ping, text: "ping #7 got no response within 500 ms" };
  expect(await agent.ask("GET /v1/members/c")).toEqual({
    status: 200,
    body: { summary: "failed at …", evidence: [{ ...fields, time: "1970-01-01T00:00:00.000Z" }] },
  });
  expect(await agent.ask("GET /v1/members/d")).toMatchObject({ status: 404, body: { code: "UNKNOWN_MEMBER" } });
});

test("join, force-leave and tags", async () => {
  await using agent = await withMembers();
  expect(await agent.ask("POST /v1/join", { body: { addresses: ["10.0.0.2", "10.0.0.3"] } })).toEqual({
    status: 200,
    body: {
      contacted: 1,
      failures: [{ address: "10.0.0.3:7946", error: "10.0.0.3:7946 cannot be reached (connection refused)" }],
    },
  });
  expect(await agent.ask("POST /v1/join", { body: { addresses: ["10.0.0.3"] } })).toMatchObject({
    status: 502,
    body: { code: "JOIN_FAILED", message: expect.stringContaining("connection refused") },
  });
  expect(await agent.ask("POST /v1/members/c/force-leave?prune=true")).toMatchObject({ status: 204 });
  expect(agent.pool.calls).toContainEqual(["forceLeave", "c", true]);
  expect(await agent.ask("POST /v1/members/x/force-leave")).toMatchObject({
    status: 404,
    body: { code: "UNKNOWN_MEMBER" },
  });
  await agent.ask("PATCH /v1/tags", { body: { role: "db", up: "yes" } });
  expect(await agent.ask("PATCH /v1/tags", { body: { up: null, dc: "x" } })).toMatchObject({
    status: 200,
    body: { name: "a", tags: { role: "db", dc: "x" } },
  });
});

test("force-leave accepts a member that had failed before the agent's join", async () => {
  await using pool = await AgentPool.start("a", "b", { name: "c", hasFailed: true });
  await pool.world.advance("1m");
  await pool.world.add({ name: "late" });
  const host = new TestHost(pool.around("late"));
  expect(host.node.member("c")).toBeUndefined();
  const route = POOL_ROUTES.find(({ path }) => path.endsWith("/force-leave"))!;
  await route.run!({ host, params: { name: "c" }, query: { prune: false } } as never);
  await pool.settle();
  expect(pool.node.member("c")?.status).toBe("left");
});

test("tags may have any name", async () => {
  await using agent = await withMembers();
  const body = JSON.parse('{ "constructor": "a", "prototype": "b", "__proto__": "c", "role": "d" }');
  const changed = await agent.ask("PATCH /v1/tags", { body });
  expect(Object.entries(changed.body.tags).sort()).toEqual(Object.entries(body).sort());
  const { constructor: _, ...others } = body;
  const { body: after } = await agent.ask("PATCH /v1/tags", { body: { constructor: null } });
  expect(Object.keys(after.tags).sort()).toEqual(Object.keys(others).sort());
  expect(await agent.ask("PATCH /v1/tags", { body: { prototype: 5 } })).toMatchObject({
    status: 400,
    body: { message: expect.stringMatching(/^prototype: /) },
  });
  expect(await agent.ask("PATCH /v1/tags", { body: ["role"] })).toMatchObject({ status: 400 });
});

test("coordinates and round-trip times", async () => {
  await using agent = await withMembers();
  const at = (x: number) => ({ vec: [x, 0, 0, 0, 0, 0, 0, 0], error: 0.1, adjustment: 0, height: 0.001 });
  showCoordinates(agent.node, { a: at(0), b: at(0.02) });
  const { body } = await agent.ask("GET /v1/coordinates");
  expect(body.coordinates).toEqual([
    { member: "a", rttMs: expect.any(Number), ...at(0) },
    { member: "b", rttMs: expect.closeTo(22), ...at(0.02) },
  ]);
  expect(await agent.ask("GET /v1/members/a/rtt?from=b")).toEqual({ status: 200, body: { rttMs: expect.closeTo(22) } });
  expect(await agent.ask("GET /v1/members/c/rtt")).toMatchObject({ status: 404, body: { code: "NO_COORDINATE" } });
  expect(await agent.ask("GET /v1/members/d/rtt")).toMatchObject({ status: 404, body: { code: "UNKNOWN_MEMBER" } });
});

test("the keys of all zones, without the keys in the answer", async () => {
  await using agent = await withMembers();
  const key = Buffer.alloc(32, 1).toString("base64");
  const counts = { ok: true, error: "", nodes: 2, responses: 2, errors: 0, messages: {}, silent: [], failed: ["c"] };
  const result = { ...counts, keys: { [key]: 2 }, primaryKeys: {} };
  const all = { ...result, zones: [{ ...result, zone: "eu" }] };
  const { keys } = agent.node;
  const list = vi.spyOn(keys, "list").mockResolvedValue(all);
  const remove = vi.spyOn(keys, "remove").mockResolvedValue(all);
  const { body } = await agent.ask("GET /v1/keys?scope=all");
  const [{ fingerprint }] = body.keys;
  expect(body).toEqual({
    ...counts,
    keys: [{ fingerprint, members: 2, primary: 0 }],
    zones: [{ ...counts, zone: "eu" }],
  });
  expect((await agent.ask(`DELETE /v1/keys/${fingerprint}?scope=all`)).body.zones).toEqual([{ ...counts, zone: "eu" }]);
  expect(list.mock.calls.map(([options]) => options?.scope)).toEqual(["all", "all"]);
  expect(remove.mock.calls[0]![1]?.scope).toBe("all");
});

test("devices are counted by fingerprint, and a removal warns of them", async () => {
  await using agent = await withMembers();
  const keys = { [Buffer.alloc(32, 1).toString("base64")]: 2 };
  const counts = { ok: true, error: "", nodes: 2, responses: 2, errors: 0, messages: {}, silent: [] };
  const result = { ...counts, keys, primaryKeys: {}, devices: { keys, incomplete: [] } };
  vi.spyOn(agent.node.keys, "list").mockResolvedValue(result);
  vi.spyOn(agent.node.keys, "remove").mockResolvedValue(result);
  const { body } = await agent.ask("GET /v1/keys");
  const [{ fingerprint }] = body.keys;
  expect(body.devices).toEqual({ keys: { [fingerprint]: 2 }, incomplete: [] });
  expect((await agent.ask(`DELETE /v1/keys/${fingerprint}`)).body.warning).toContain("2 devices last used");
});

test("a refused removal has the status 409, and can be forced", async () => {
  const [old, fresh] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64")) as [string, string];
  await using agent = await withMembers();
  const counts = { ok: true, error: "", nodes: 2, responses: 2, errors: 0, messages: {}, silent: [] };
  const result = { ...counts, keys: { [old]: 2, [fresh]: 2 }, primaryKeys: {} };
  vi.spyOn(agent.node.keys, "list").mockResolvedValue(result);
  vi.spyOn(agent.node.keys, "remove").mockImplementation(async (_, options) => {
    if (!options?.force) throw keyInUse("devices need it");
    return result;
  });
  const path = `/v1/keys/${(await agent.ask("GET /v1/keys")).body.keys[0].fingerprint}`;
  expect(await agent.ask(`DELETE ${path}`)).toMatchObject({ status: 409, body: { code: "KEY_IN_USE" } });
  expect(await agent.ask(`DELETE ${path}?force=true`)).toMatchObject({ status: 200, body: { ok: true } });
});

test("a change of the encryption key, without the keys in any answer", async () => {
  const [old, fresh] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64")) as [string, string];
  await using agent = await withMembers({ keys: [old] });
  const answers: unknown[] = [];
  const ask = async (route: string, body?: unknown) => {
    const answer = await agent.ask(route, body === undefined ? {} : { body });
    answers.push(answer);
    return answer;
  };
  const { body: installed } = await ask("POST /v1/keys", { key: fresh });
  expect(installed).toMatchObject({ ok: true, nodes: 2, fingerprint: expect.stringMatching(/^[0-9a-f]{8}$/) });
  expect(await ask(`POST /v1/keys/${installed.fingerprint}/use`)).toMatchObject({ status: 200, body: { ok: true } });
  const { body: both } = await ask("GET /v1/keys");
  expect(both.keys).toEqual([
    { fingerprint: expect.any(String), members: 2, primary: 0 },
    { fingerprint: installed.fingerprint, members: 2, primary: 2 },
  ]);
  expect(await ask(`DELETE /v1/keys/${both.keys[0].fingerprint}`)).toMatchObject({ body: { ok: true } });
  expect((await agent.node.keys.list()).keys).toEqual({ [fresh]: 2 });
  // A refusal of the members is an answer, a mistake of the client an error.
  expect(await ask(`DELETE /v1/keys/${installed.fingerprint}`)).toMatchObject({
    status: 200,
    body: { ok: false, errors: 2 },
  });
  expect(await ask("POST /v1/keys/00000000/use")).toMatchObject({ status: 404, body: { code: "UNKNOWN_KEY" } });
  expect(await ask("POST /v1/keys", { key: "c2hvcnQ=" })).toMatchObject({ status: 400, body: { code: "BAD_KEY" } });
  expect(JSON.stringify(answers)).not.toMatch(new RegExp(`${old.slice(0, 20)}|${fresh.slice(0, 20)}`));
});
