/** Members and devices with a list of operators, against a member that can write, replay and delete all shared keys. */
import { describe, expect, test } from "vitest";
import { decodeValue } from "../../packages/features/src/state/node/value-codec.ts";
import { reconfigure } from "../../packages/node/src/reconfigure.ts";
import { Fleet, kinds, reported } from "./rollout-fleet.ts";

const planKey = "\0rollout/app";
const planOf = (fleet: Fleet) => decodeValue(fleet.keys().get(planKey)!) as { id: string };
const markKey = (fleet: Fleet, mark: string) => `${planKey}/${planOf(fleet).id}/${mark}`;
const calls = (fleet: Fleet) => fleet.machines.map(({ applied }) => applied.join());

async function complete(fleet: Fleet, version: string): Promise<void> {
  await fleet.start(version);
  await fleet.until(({ phase }) => phase === "complete");
  await fleet.run(10);
}

/** Restores the pool's keys to an earlier moment. */
async function replay(fleet: Fleet, keys: ReadonlyMap<string, Uint8Array>): Promise<void> {
  for (const key of fleet.keys().keys()) if (!keys.has(key)) await fleet.forge(key, undefined);
  for (const [key, value] of keys) await fleet.forge(key, value);
  await fleet.run(40);
}

describe.each(kinds)("%s", (kind) => {
  const open = () => Fleet.open(kind, { isGuarded: true });

  test("obey an operator's start, pause, resume and rollback", async () => {
    await using fleet = await open();
    await fleet.start("2");
    await fleet.desk.rollouts.pause("app");
    await fleet.run(20);
    expect(calls(fleet)).toEqual(["", ""]);
    await fleet.desk.rollouts.resume("app");
    await fleet.until(({ phase }) => phase === "complete");
    await fleet.run(10);
    await fleet.desk.rollouts.back("app");
    expect(reported(await fleet.until(({ returning }) => returning === 0))).toEqual(["1", "1"]);
    expect(calls(fleet)).toEqual(["2,1", "2,1"]);
  });

  test("roll a bad version back without an operator", async () => {
    await using fleet = await Fleet.open(kind, { isGuarded: true, isHealthy: ({ version }) => version === "1" });
    await fleet.start("2", { stages: [0.1, 1] });
    await fleet.until(({ returning }) => returning === 0);
    expect(calls(fleet).sort()).toEqual(["", "2,1"]);
  });

  test("ignore the start of another member, and say so", async () => {
    await using fleet = await open();
    const started = fleet.start("2", { forMs: 600_000 }, fleet.other);
    if (kind === "members") {
      await expect(started).rejects.toThrow("has members that do not list this node as an operator: m0, m1");
      await fleet.forge(planKey, { id: "x", version: "2", stages: [1], gate: { healthy: 1, forMs: 0, atLeast: 1 } });
      await fleet.forge(`${planKey}/x/stage-0`, 1);
    } else await started;
    await fleet.run(30);
    expect(calls(fleet)).toEqual(["", ""]);
    expect((await fleet.status()).findings?.first[0]?.text).toMatch(/none of .* operators has signed/);
  });

  test.each([
    { version: "evil" },
    { from: "evil" },
    { revoked: ["1"] },
    { id: "x" },
    { gate: { healthy: 0.1, forMs: 0, atLeast: 1 } },
  ])("ignore a signed plan with the forged field %j", async (change) => {
    await using fleet = await open();
    fleet.pool.partition([0, 1]);
    await fleet.start("2");
    await fleet.run(1);
    await fleet.forge(planKey, { ...planOf(fleet), ...change });
    await fleet.forge(markKey(fleet, "stage-0"), 1);
    await fleet.run(1);
    fleet.pool.heal();
    await fleet.run(60);
    expect(calls(fleet)).toEqual(["", ""]);
  });

  test("keep the newest plan and its completion", async () => {
    await using fleet = await open();
    await complete(fleet, "2");
    const earlier = fleet.keys();
    await complete(fleet, "3");
    const [done, back] = [markKey(fleet, "complete"), markKey(fleet, "back")];
    // Devices keep both in their folder. Members of a test pool have no state file.
    if (kind === "devices") for (const machine of fleet.machines) await machine.restart();
    await fleet.forge(done, undefined);
    await fleet.forge(back, "forged");
    await fleet.run(40);
    await replay(fleet, earlier);
    await fleet.forge(markKey(fleet, "back"), "forged");
    await fleet.run(40);
    expect(calls(fleet)).toEqual(["2,3", "2,3"]);
  });

  test("obey an operator's rollback after a forged one, each to its own version", async () => {
    await using fleet = await Fleet.open(kind, { isGuarded: true, size: 3 });
    fleet.machines[0]!.version = "0.9";
    await fleet.run(35);
    await complete(fleet, "2");
    await fleet.forge(markKey(fleet, "back"), "forged");
    await fleet.run(20);
    const keyless = fleet.pool.nodes[2]!;
    await expect(keyless.rollouts.back("app")).rejects.toMatchObject({ code: "ROLLOUT" });
    await fleet.desk.rollouts.back("app");
    await fleet.run(30);
    expect(calls(fleet)).toEqual(["2,0.9", "2,1", "2,1"]);
  });

  test.each(["pause", "stop", "back"] as const)("keep an operator's %s", async (command) => {
    await using fleet = await open();
    await fleet.start("2", { stages: [0.1, 1], forMs: 600_000 });
    await fleet.until((status) => reported(status).includes("2"));
    // An earlier resume must not end a later pause.
    for (const one of ["pause", "resume"] as const) await fleet.desk.rollouts[one]("app");
    await fleet.run(10);
    const running = fleet.keys();
    await fleet.desk.rollouts[command]("app");
    await fleet.run(20);
    const before = calls(fleet);
    await replay(fleet, running);
    for (const [mark, value] of [
      ["stage-1", 1],
      ["complete", true],
      ["back", "forged"],
    ] as const) {
      await fleet.forge(markKey(fleet, mark), value);
      await fleet.run(20);
    }
    expect(calls(fleet)).toEqual(before);
    expect(before.toSorted()).toEqual(["", command === "back" ? "2,1" : "2"]);
  });

  test("apply no file that another member has published under the signed version", async () => {
    await using fleet = await open();
    await fleet.publish("2", fleet.other);
    await fleet.start("2", { requireFiles: false });
    const { causes } = await fleet.until(({ phase }) => phase === "back");
    expect(causes?.first[0]?.text).toBe(
      "2: the file was published by other, which is neither an operator nor a listed publisher",
    );
    expect(calls(fleet)).toEqual(["", ""]);
  });
});

test("a forged attempt does not choose the version of a rollback", async () => {
  await using fleet = await Fleet.open("members", { isGuarded: true, size: 1 });
  await complete(fleet, "2");
  const key = [...fleet.keys().keys()].find((one) => one.includes("/attempt-"))!;
  await fleet.forge(key, { version: "2", before: "evil", failures: 0 });
  await fleet.run(2);
  await fleet.machines[0]!.restart();
  await fleet.run(10);
  await fleet.desk.rollouts.back("app");
  await fleet.run(20);
  expect(calls(fleet)).toEqual(["2,1"]);
});

test("a member that starts after a forged rollback takes the earlier end", async () => {
  await using fleet = await Fleet.open("members", { isGuarded: true });
  await complete(fleet, "2");
  await fleet.forge(markKey(fleet, "back"), "forged");
  await fleet.machines[0]!.restart();
  await fleet.run(30);
  expect(calls(fleet)).toEqual(["2", "2"]);
  // The desk has no list, and shows the forged end. Its own rollback is still possible.
  await fleet.desk.rollouts.back("app");
  await fleet.run(20);
  expect(calls(fleet)).toEqual(["2,1", "2,1"]);
});

test("a gateway with operators protects devices without a list", async () => {
  await using fleet = await Fleet.open("devices", { isGatewayGuarded: true });
  await expect(fleet.start("evil", {}, fleet.other)).rejects.toThrow("do not list this node as an operator: gateway");
  await fleet.forge(planKey, { id: "x", version: "evil", stages: [1], gate: { healthy: 1, forMs: 0, atLeast: 1 } });
  await fleet.forge(`${planKey}/x/stage-0`, 1);
  await fleet.run(30);
  expect((await fleet.status()).warnings).toEqual([expect.stringMatching(/are ignoring the roll-out.*: gateway$/)]);
  await fleet.desk.rollouts.stop("app");
  await complete(fleet, "2");
  expect(calls(fleet)).toEqual(["2", "2"]);
});

test("a node that lists operators and is none refuses to command", async () => {
  await using fleet = await Fleet.open("members", { isGuarded: true });
  await complete(fleet, "2");
  const member = fleet.pool.nodes[2]!;
  await expect(member.rollouts.back("app")).rejects.toThrow(
    "can only be changed by a listed operator, and this node is not listed",
  );
  await expect(fleet.start("3", {}, member)).rejects.toMatchObject({ code: "ROLLOUT" });
});

test("a member does not begin to apply the plan of an operator that was removed meanwhile", async () => {
  await using fleet = await Fleet.open("members", { isGuarded: true, size: 1 });
  const member = fleet.pool.nodes[2]!;
  const { publicKey } = await fleet.other.rollouts.key();
  await fleet.start("2");
  await fleet.pool.until(() => Object(member.state.get("rollout/app")).target === "2", "1m");
  await reconfigure(member, { name: member.name, rolloutOperators: [publicKey] });
  await fleet.run(20);
  expect(calls(fleet)).toEqual([""]);
});

test("a version that was stopped after its completion is a way back for an operator that learns of both at once", async () => {
  await using fleet = await Fleet.open("members", { isGuarded: true });
  await complete(fleet, "2");
  await fleet.desk.rollouts.stop("app");
  await reconfigure(fleet.desk, { name: "desk", rolloutOperators: [fleet.key] });
  await fleet.start("3");
  expect((await fleet.status()).from).toBe("2");
});

test.each(kinds)("an operator without a list signs no version of a forged plan for %s", async (kind) => {
  await using fleet = await Fleet.open(kind, { isGuarded: true, isGatewayGuarded: true });
  const gate = { healthy: 1, forMs: 0, atLeast: 1 };
  const signed = { key: fleet.key, signature: "A".repeat(86), issued: 1 };
  await fleet.forge(planKey, { id: "x", version: "1", from: "evil", stages: [1], gate, signed });
  await fleet.forge(`${planKey}/x/back`, "forged");
  await fleet.run(3);
  await fleet.start("2", { stages: [0.1, 1], forMs: 600_000 });
  await fleet.run(25);
  expect([(await fleet.status()).from, calls(fleet).sort()]).toEqual(["1", ["", "2"]]);
});
