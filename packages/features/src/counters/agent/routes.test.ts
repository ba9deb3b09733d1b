/** Counters over HTTP. */

import { NodeError } from "hearsay";
import { expect, test, vi } from "vitest";
import { HttpTest } from "../../../../agent/test/http-server.ts";

async function pool() {
  const agent = await HttpTest.start({ members: ["a", "b"] });
  return { agent, b: agent.pool.of("b") };
}

test("counters", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  await b.counter("visits").add(5);
  await agent.pool.settle();
  expect(await agent.ask("POST /v1/counters/visits")).toEqual({
    status: 200,
    body: { name: "visits", value: "6", own: "1" },
  });
  await agent.ask("POST /v1/counters/visits", { body: { amount: -2 } });
  expect(await agent.ask("GET /v1/counters")).toEqual({
    status: 200,
    body: { counters: [{ name: "visits", value: "4", own: "-1" }] },
  });
  const full =
    "stateFile does not include the counter update: the disk is full; the update was still applied, so do not retry it";
  const counter = agent.node.counter("visits");
  const add = () => Promise.reject(new NodeError("STATE_FILE", full));
  const failing = { name: "visits", value: () => counter.value(), contribution: () => counter.contribution(), add };
  const spy = vi.spyOn(agent.node, "counter").mockReturnValue(failing as unknown as typeof counter);
  expect(await agent.ask("POST /v1/counters/visits")).toMatchObject({ status: 200, body: { unsaved: full } });
  failing.add = () => Promise.reject(new NodeError("COUNTER_OVERFLOW", "too large"));
  expect(await agent.ask("POST /v1/counters/visits")).toMatchObject({
    status: 409,
    body: { code: "COUNTER_OVERFLOW" },
  });
  spy.mockRestore();
  expect(await agent.ask("GET /v1/counters/none")).toMatchObject({ body: { value: "0" } });
  expect(await agent.ask("POST /v1/counters/visits", { body: { amount: 0.5 } })).toMatchObject({ status: 400 });
  const { body } = await agent.ask("GET /v1/counters/visits");
  expect(await agent.ask("DELETE /v1/counters/visits")).toMatchObject({ status: 200, body });
  expect(await agent.ask("DELETE /v1/counters/visits")).toMatchObject({
    status: 404,
    body: { code: "UNKNOWN_COUNTER" },
  });
});
