/** An agent serves its clients before it joins. Its lists of servers wait for the join, because an empty list would pass for the truth. */
import { MEMBER_ROUTES } from "@hearsay/agent/http/routes/members";
import { METRICS_ROUTES } from "@hearsay/agent/http/routes/metrics";
import { LocalPort } from "@hearsay/node/port/local-port";
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";

const LISTS = ["/v1/alive", "/v1/alive-changes", "/v1/owner/{key}", "/v1/targets"];

/** A pool with one web server, and a node that has started as an agent's does: without a join. */
async function startAgent() {
  const pool = await createTestPool({ nodes: [{ name: "web-1", tags: { role: "web" } }] });
  const { open } = LocalPort;
  using _ = vi
    .spyOn(LocalPort, "open")
    .mockImplementation((features, settings, ...rest) =>
      open(features, Object.assign(settings, { lazySeeds: true }), ...rest),
    );
  return { pool, node: await pool.add({}, { wait: false }), [Symbol.asyncDispose]: () => pool.close() };
}

/** Resolves to the route's answer, or to the first event of its stream, as JSON. */
async function get(node: HearsayNode, path: string, signal = new AbortController().signal): Promise<string> {
  const { run, stream } = [...MEMBER_ROUTES, ...METRICS_ROUTES].find((route) => route.path === path)!;
  const request = { host: { node }, params: { key: "a" }, query: { tag: ["role=web"], port: "80" }, signal } as never;
  const firstEvent = () =>
    new Promise(
      (resolve) => void stream!(request, { send: async (_: string, data: unknown) => resolve(data) } as never),
    );
  return JSON.stringify(await (run ? run(request) : firstEvent()));
}

test.each(LISTS)("%s waits for the join", async (path) => {
  await using agent = await startAgent();
  const answer = get(agent.node, path);
  await agent.pool.advance("2s");
  void agent.node.join(["10.0.0.1:7946"]);
  expect(await agent.pool.until(answer, 200)).toContain('"web-1"');
});

test("without a pool, the lists wait 10 s after the start, and the members do not wait", async () => {
  await using agent = await startAgent();
  const { pool, node } = agent;
  const startedAt = pool.now();
  expect(await get(node, "/v1/members")).toBe('{"members":[]}');
  expect(await pool.until(get(node, "/v1/alive"))).toBe('{"members":[]}');
  expect((pool.now() - startedAt) / 1000).toBeCloseTo(10, 1);
  expect(await get(node, "/v1/targets")).toBe("[]");
});

test("a client that disconnects ends only its own wait", async () => {
  await using agent = await startAgent();
  const client = new AbortController();
  const [ended, waiting] = [get(agent.node, "/v1/alive", client.signal), get(agent.node, "/v1/alive")];
  client.abort();
  await agent.pool.until(ended, 10);
  void agent.node.join(["10.0.0.1:7946"]);
  expect(await agent.pool.until(waiting)).toContain('"web-1"');
});
