/** Staged roll-outs over HTTP. */

import type { RolloutStatus } from "hearsay";
import { expect, test, vi } from "vitest";
import { HttpTest } from "../../../../agent/test/http-server.ts";

const status: RolloutStatus = {
  name: "app",
  version: "2",
  from: "1",
  phase: "running",
  time: new Date(0),
  stages: [0.1, 1],
  stage: 1,
  healthy: 0.99,
  forMs: 1000,
  atLeast: 1,
  members: { healthy: 1, unhealthy: 0, pending: 0, failed: 0 },
  versions: [{ version: "1", members: 9, healthy: 9 }],
  problems: [],
};

test("roll-outs are shown, started and changed", async () => {
  await using agent = await HttpTest.start();
  const { node, pool } = agent;
  const route = "/v1/rollouts/app";
  expect(await agent.ask("GET /v1/rollouts")).toMatchObject({ status: 200, body: { rollouts: [] } });
  const devices = {
    healthy: 1,
    unhealthy: 2,
    pending: 3,
    failed: 4,
    away: 5,
    isLearning: false,
    versions: [{ version: "2", devices: 6, healthy: 7 }],
    problems: [{ device: "d", problem: "exit status 1" }],
  };
  const shown = vi.spyOn(node.rollouts, "status").mockResolvedValue({ ...status, devices });
  expect((await agent.ask(`GET ${route}`)).body.devices).toEqual(devices);
  shown.mockRestore();
  expect(await agent.ask(`GET ${route}`)).toMatchObject({ status: 404, body: { code: "UNKNOWN_ROLLOUT" } });
  await node.rollout("app", { version: "1", apply: () => {} });
  vi.spyOn(node.rollouts, "status").mockResolvedValueOnce(status).mockResolvedValueOnce(status);
  vi.spyOn(node.rollouts, "names").mockResolvedValueOnce(["app"]);
  const body = { ...status, time: "1970-01-01T00:00:00.000Z" };
  expect(await agent.ask(`GET ${route}`)).toEqual({ status: 200, body });
  expect(await agent.ask("GET /v1/rollouts")).toEqual({ status: 200, body: { rollouts: [body] } });

  const wanted = { version: "3", stages: [0.5, 1], forMs: 1000 };
  expect(await agent.ask(`PUT ${route}`, { body: wanted })).toMatchObject({ status: 204 });
  expect(await agent.ask(`POST ${route}`, { body: { change: "back" } })).toMatchObject({ status: 204 });
  expect(pool.calls).toEqual([
    ["rollouts.start", "app", "3", { stages: [0.5, 1], forMs: 1000 }],
    ["rollouts.back", "app"],
  ]);
  expect(await agent.ask(`POST ${route}`, { body: { change: "undo" } })).toMatchObject({ status: 400 });
  const refused = { status: 409, body: { code: "ROLLOUT", message: "the roll-out of app was rolled back" } };
  expect(await agent.ask(`POST ${route}`, { body: { change: "stop" } })).toEqual(refused);
});
