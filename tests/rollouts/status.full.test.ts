/** The status of a roll-out says what is installed, and nothing waits without a limit: for members and for devices. */
import { describe, expect, test } from "vitest";
import { Fleet, healthy, kinds, reported } from "./rollout-fleet.ts";

const isBack = ({ phase, returning }: { phase: string; returning?: number }) => phase === "back" && returning === 0;
const isComplete = ({ phase }: { phase: string }) => phase === "complete";
const after = (fleet: Fleet, seconds: number) => {
  const end = fleet.pool.now() + 1000 * seconds;
  return fleet.pool.until(() => fleet.pool.now() >= end, "10m");
};

describe.each(kinds)("%s", (kind) => {
  test("an apply that changes nothing is rolled back, and the status keeps the cause", async () => {
    await using fleet = await Fleet.open(kind, { apply: () => {} });
    await fleet.start("2");
    await fleet.until(isBack);
    for (const machine of fleet.machines) await machine.restart();
    await fleet.run(30);
    const status = await fleet.status();
    expect([reported(status), healthy(status), status.findings?.count]).toEqual([["1", "1"], 2, 0]);
    const text = "2: apply succeeded, but the installed version is 1";
    expect(status.causes).toMatchObject({
      count: 2,
      first: ["m0", "m1"].map((name) => ({ name, state: "unhealthy", text })),
    });
  });

  test("an apply that fails after it has switched the version counts as unhealthy on that version", async () => {
    await using fleet = await Fleet.open(kind, {
      apply(machine, version) {
        machine.version = version;
        if (version === "2") throw new Error("the service does not start");
      },
    });
    await fleet.start("2", { forMs: 30_000 });
    await fleet.run(25);
    const status = await fleet.status();
    expect([status.phase, reported(status), healthy(status)]).toEqual(["running", ["2", "2"], 0]);
    expect(reported(await fleet.until(isBack))).toEqual(["1", "1"]);
    expect(fleet.installed).toEqual(["1", "1"]);
  });

  test("a command that outlives its process is noticed", async () => {
    await using fleet = await Fleet.open(kind, { size: 1, apply: () => new Promise(() => {}) });
    const [machine] = fleet.machines;
    await fleet.start("2", { forMs: 60_000 });
    await fleet.until(() => machine!.applied.length > 0);
    await machine!.restart();
    machine!.version = "2";
    expect(reported(await fleet.until(isComplete))).toEqual(["2"]);
    expect(machine!.applied).toEqual(["2"]);
  });

  test("checks go on after the end, and read the version", async () => {
    let isBroken = false;
    await using fleet = await Fleet.open(kind, { isHealthy: () => !isBroken });
    await fleet.start("2");
    await fleet.until(isComplete);
    isBroken = true;
    const { findings } = await fleet.until((status) => healthy(status) === 0, 45);
    expect(findings?.first[0]).toMatchObject({ name: "m0", state: "unhealthy", text: "2: isHealthy returned false" });
    isBroken = false;
    await fleet.desk.rollouts.back("app");
    await fleet.until(isBack);
    // A fix by hand stays.
    fleet.machines[0]!.version = "1.1";
    await fleet.run(120);
    const status = await fleet.status();
    expect([reported(status), healthy(status), fleet.installed]).toEqual([["1", "1.1"], 2, ["1.1", "1"]]);
  });

  test("checks count again when a failed roll-out was stopped", async () => {
    await using fleet = await Fleet.open(kind, { apply: () => Promise.reject(new Error("no space")) });
    await fleet.start("2", { forMs: 600_000 });
    await fleet.until((status) => status.findings?.first.filter(({ state }) => state === "unhealthy").length === 2);
    await fleet.desk.rollouts.stop("app");
    expect((await fleet.until((status) => healthy(status) === 2, 45)).causes?.first[1]?.text).toBe("2: no space");
  });

  test.each([
    [undefined, "complete"],
    [5000, "back"],
  ])("a check of 20 s with the time limit %s ends in the phase %s", async (checkTimeoutMs, phase) => {
    const isHealthy = ({ version }: { version: string }) => version === "1" || after(fleet, 20).then(() => true);
    await using fleet: Fleet = await Fleet.open(kind, {
      size: 1,
      isHealthy,
      ...(checkTimeoutMs && { checkTimeoutMs }),
    });
    await fleet.start("2", { forMs: 20_000 });
    await fleet.until((now) => now.findings?.first[0]?.text === "checking 2" && reported(now).join() === "2", 15);
    const status = await fleet.until((now) => now.phase !== "running");
    expect([status.phase, status.causes?.first[0]?.text]).toEqual([
      phase,
      checkTimeoutMs && "2: the check timed out after 5 s",
    ]);
  });

  test("a file whose publisher has crashed runs into the time limit", async () => {
    await using fleet = await Fleet.open(kind);
    await fleet.publish("2", fleet.other);
    fleet.pool.crash(1);
    await fleet.start("2", { applyTimeoutMs: 10_000, requireFiles: false });
    const { causes } = await fleet.until(isBack);
    expect(causes?.first[0]?.text).toMatch(/^2: the file did not arrive within 10 s/);
    expect(fleet.machines.flatMap(({ applied }) => applied)).toEqual([]);
  });

  const withoutFile = {
    requireFiles: false,
    applied: ["2+file", "1"],
    state: "warning",
    text: /has applied 1 without its file/,
  };
  const withFile = { requireFiles: true, applied: ["2+file"], state: "unhealthy", text: /^1: the file did not arrive/ };
  // A device does not install a version while its gateway lacks a required file for the rollback.
  const rollbacks = kind === "members" ? [withoutFile, withFile] : [withoutFile];

  test.each(rollbacks)("a rollback whose file does not come, with requireFiles $requireFiles", async (row) => {
    const { requireFiles, applied, state, text } = row;
    await using fleet = await Fleet.open(kind, { size: 1 });
    await fleet.publish("1", fleet.other);
    await fleet.publish("2");
    fleet.pool.crash(1);
    await fleet.start("2", { applyTimeoutMs: 30_000, requireFiles });
    await fleet.until(isComplete);
    await fleet.desk.rollouts.back("app");
    const { findings } = await fleet.until((status) => isBack(status) && status.findings?.first[0]?.state === state);
    expect([fleet.machines[0]!.applied, findings?.first[0]?.text]).toEqual([applied, expect.stringMatching(text)]);
  });

  test("start names the versions without a file", async () => {
    await using fleet = await Fleet.open(kind);
    await fleet.publish("2");
    const refusal = fleet.start("2.0");
    await expect(refusal).rejects.toThrow(
      /requires files, but version 2.0 of the file app has not been published, and version 1 of the file app, which is required for rollback, has not been published/,
    );
    expect(await fleet.status()).toBeUndefined();
    await fleet.start("2", { forMs: 600_000, requireFiles: false });
    expect((await fleet.status()).warnings).toEqual([
      "version 1 of the file app, which is required for rollback, has not been published: apply will be called without a file",
    ]);
    await fleet.publish("1");
    expect((await fleet.status()).warnings).toEqual([]);
  });

  test.each(["stop", "back"] as const)("a version that was ended by %s is no way back", async (end) => {
    // The way back from 2 fails, so all still have it when the next roll-out starts.
    let isStuck = true;
    await using fleet = await Fleet.open(kind, {
      apply: (machine, version) =>
        version === "1" && isStuck ? Promise.reject(new Error("busy")) : Object.assign(machine, { version }),
      isHealthy: ({ version }) => version !== "3",
    });
    await fleet.start("2", { forMs: 600_000 });
    await fleet.until((status) => reported(status).join() === "2,2");
    await fleet.desk.rollouts[end]("app");
    await fleet.run(20);
    await fleet.start("3");
    expect((await fleet.status()).from).toBe("1");
    await fleet.until((status) => reported(status).join() === "3,3");
    isStuck = false;
    await fleet.until(isBack);
    expect(fleet.installed).toEqual(["1", "1"]);
  });

  test.each(["../x", "a/../b", "a\\..\\b", "/opt", "-rf", "a\nb"])(
    "the version %j is refused and never applied",
    async (version) => {
      await using fleet = await Fleet.open(kind, { size: 1 });
      await expect(fleet.start(version)).rejects.toMatchObject({ code: "BAD_OPTION" });
      // Any member can write a plan, and a state file can hold one.
      await fleet.forge("\0rollout/app", {
        id: "x",
        version,
        stages: [1],
        gate: { healthy: 1, forMs: 1000, atLeast: 1 },
      });
      await fleet.run(20);
      expect([(await fleet.status()).stage, fleet.machines[0]!.applied]).toEqual([1, []]);
    },
  );

  test("the metrics have the phase, and the versions with their health", async () => {
    await using fleet = await Fleet.open(kind, { isHealthy: ({ name, version }) => name === "m0" || version === "1" });
    await fleet.start("2", { forMs: 600_000 });
    await fleet.until((status) => status.findings?.count === 1 && status.findings.first[0]?.state === "unhealthy");
    const samples = fleet.other.metrics().flatMap((family) => (family.name.includes("rollout") ? family.samples : []));
    expect(
      samples.flatMap(({ name, labels, value }) => (value > 0 ? `${name} ${Object.values(labels)} ${value}` : [])),
    ).toEqual([
      "hearsay_rollout_phase app,2,running 1",
      `hearsay_rollout_${kind} app,2,true 1`,
      `hearsay_rollout_${kind} app,2,false 1`,
    ]);
  });
});

test("the status lists twenty members, and counts all", async () => {
  await using fleet = await Fleet.open("members", { size: 22, apply: () => new Promise(() => {}) });
  await fleet.start("2");
  await fleet.run(8);
  fleet.pool.crash(23);
  const { findings } = await fleet.until((status) => status.members.failed === 1);
  expect([findings?.count, findings?.first.length]).toEqual([22, 20]);
  expect(findings?.first.slice(0, 2)).toEqual([
    { name: "m21", state: "failed", text: "is not responding; last report: 1, applying 2" },
    { name: "m0", state: "pending", text: "applying 2" },
  ]);
});

test("a member that never begins holds its stage only for the time limit", async () => {
  await using fleet = await Fleet.open("members");
  await fleet.other.state.set("rollout/app", { version: "1", health: "healthy" });
  await fleet.start("2", { applyTimeoutMs: 20_000 });
  await fleet.run(75);
  expect((await fleet.status()).phase).toBe("running");
  const { causes } = await fleet.until(({ phase }) => phase === "back", 30);
  expect(causes?.first).toEqual([{ name: "other", state: "stuck", text: "is on 1 and has not begun to apply 2" }]);
});

test("a device that ends at each sleep keeps the time that it has waited for a file", async () => {
  await using fleet = await Fleet.open("devices", { size: 1 });
  await fleet.publish("2", fleet.other);
  fleet.pool.crash(1);
  await fleet.start("2", { applyTimeoutMs: 20_000, requireFiles: false });
  for (let i = 0; i < 50 && (await fleet.status()).phase === "running"; i++) {
    await fleet.run(4);
    await fleet.machines[0]!.restart();
  }
  expect((await fleet.status()).causes?.first[0]?.text).toBe("2: the file did not arrive within 20 s of awake time");
});

test("members that come and go during a roll-out do not fill the shared map", async () => {
  await using fleet = await Fleet.open("members", { size: 1 });
  const attempts = () => [...fleet.keys().keys()].filter((key) => key.includes("/attempt-"));
  await fleet.start("2");
  await fleet.until(isComplete);
  // The keys of members that have gone.
  const [key] = attempts();
  for (let i = 0; i < 510; i++) await fleet.forge(`${key}-${i}`, { version: "2", before: "1", failures: 0 });
  for (let i = 0; i < 3; i++) {
    const part = await (await fleet.pool.add({ profile: "local" })).rollout("app", { version: "1", apply() {} });
    await fleet.pool.until(() => part.version === "2");
  }
  await fleet.run(3);
  expect(attempts()).toHaveLength(512);
});
