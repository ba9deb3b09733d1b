import { expect, test } from "vitest";
import { HttpTest } from "../../../../agent/test/http-server.ts";

async function pool() {
  const agent = await HttpTest.start({ members: ["a", "b"] });
  return { agent, b: agent.pool.of("b") };
}

test("aggregates", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  b.aggregate("load", () => 3, { roundMs: 100 });
  expect(await agent.ask("PUT /v1/aggregates/load", { body: { value: 1, roundMs: 100 } })).toMatchObject({
    status: 204,
  });
  await agent.pool.world.advance("30s");
  expect(await agent.ask("GET /v1/aggregates/load")).toMatchObject({
    status: 200,
    body: { name: "load", value: 1, reading: { count: expect.closeTo(2, 0), mean: expect.closeTo(2) } },
  });
  expect(await agent.ask("GET /v1/aggregates")).toMatchObject({ body: { aggregates: [{ name: "load" }] } });
  expect(await agent.ask("DELETE /v1/aggregates/load")).toMatchObject({ status: 204 });
  for (const route of ["GET /v1/aggregates/other", "DELETE /v1/aggregates/load"]) {
    expect(await agent.ask(route)).toMatchObject({ status: 404, body: { code: "UNKNOWN_AGGREGATE" } });
  }
});

test("an agent without a value reads an aggregate, and is not counted", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  b.aggregate("load", () => 3, { roundMs: 100 });
  await agent.pool.world.advance("30s");
  const { status, body } = await agent.ask("GET /v1/aggregates/load");
  expect([status, body]).toEqual([200, { name: "load", reading: expect.objectContaining({ count: 1, mean: 3 }) }]);
  expect(await agent.ask("GET /v1/aggregates")).toMatchObject({ body: { aggregates: [] } });
});
