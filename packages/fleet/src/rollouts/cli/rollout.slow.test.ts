/** `hearsay rollout`: calls to the agent, and output. */
import { readFileSync } from "node:fs";
import type { RolloutStatus } from "hearsay";
import { afterEach, beforeEach, expect, test } from "vitest";
import { CliStand } from "../../../../agent/test/cli.ts";
import { showRollout } from "../../../../agent/test/examples.ts";

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open();
});
afterEach(() => stand[Symbol.asyncDispose]());

const status: RolloutStatus = {
  name: "app",
  version: "1.5",
  from: "1.4",
  phase: "running",
  time: new Date(2026, 0, 2, 10, 0, 0),
  stages: [0.025, 1],
  stage: 1,
  healthy: 0.99,
  forMs: 300_000,
  atLeast: 1,
  applyTimeoutMs: 1_800_000,
  members: { healthy: 1, unhealthy: 1, pending: 0, failed: 0 },
  versions: [
    { version: "1.4", members: 78, healthy: 78 },
    { version: "1.5", members: 2, healthy: 1 },
  ],
  problems: [{ member: "web-7", problem: "1.5: exit status 1: no space" }],
  findings: { count: 1, first: [{ name: "web-7", state: "unhealthy", text: "1.5: exit status 1: no space" }] },
};

/** Lets the node show this roll-out, and accept any start without a change. */
function show(shown: RolloutStatus): void {
  showRollout(stand.node, shown);
  stand.node.rollouts.start = async () => {};
}

test("start passes its flags on", async () => {
  show(status);
  await stand.ok("rollout", "start", "app", "1.5");
  await stand.ok(
    "rollout",
    "start",
    "-stages=2.5%,100%",
    "-healthy=95%",
    "-for=10m",
    "-at-least=3",
    "-most=errors=0.5",
    "-apply-timeout=1h",
    "app",
    "1.5",
  );
  expect(stand.pool.calls.filter(([name]) => name === "rollouts.start")).toEqual([
    ["rollouts.start", "app", "1.5", {}],
    [
      "rollouts.start",
      "app",
      "1.5",
      {
        stages: [0.025, 1],
        healthy: 0.95,
        forMs: 600_000,
        atLeast: 3,
        aggregate: { name: "errors", most: 0.5 },
        applyTimeoutMs: 3_600_000,
      },
    ],
  ]);
});

test("changes", async () => {
  await stand.node.rollout("app", { version: "1.4", apply: () => {} });
  await stand.ok("rollout", "start", "app", "1.5");
  for (const verb of ["pause", "resume", "stop", "back"]) await stand.ok("rollout", verb, "app");
  expect(stand.pool.calls.map(([name]) => name)).toEqual(
    expect.arrayContaining(["rollouts.pause", "rollouts.resume", "rollouts.stop", "rollouts.back"]),
  );
  expect(await stand.fails("rollout", "stop", "app")).toContain("the roll-out of app was rolled back");
});

test("status of one and of all", async () => {
  expect(await stand.ok("rollout", "status")).toBe("No roll-outs\n");
  expect(await stand.fails("rollout", "status", "app")).toContain("No roll-out found for app");
  show(status);
  expect(await stand.ok("rollout", "status")).toBe(
    "NAME  VERSION  STATE\napp   1.5      running, stage 1 of 2 (2.5 %)\n",
  );
  expect(await stand.ok("rollout", "status", "app")).toBe(`roll-out    app 1.5, before 1.4
started     2026-01-02 10:00:00
state       running, stage 1 of 2 (2.5 %)
gate        99 % healthy for 5m
time limit  30m to fetch and apply the version
this stage  1 healthy, 1 unhealthy, 0 pending, 0 failed

VERSION  MEMBERS  HEALTHY
1.4      78       78
1.5      2        1

NOW    STATE      REASON
web-7  unhealthy  1.5: exit status 1: no space
`);
  const read = JSON.parse(await stand.ok("rollout", "status", "-format=json", "app"));
  expect(read).toEqual({ ...status, time: status.time.toISOString() });
  show({ ...status, phase: "back", reason: "by an operator" });
  expect(await stand.ok("rollout", "status")).toContain("rolled back, stage 1 of 2 (2.5 %): by an operator");
});

test("the states of a roll-out", async () => {
  const state = async (fields: Partial<RolloutStatus>) => {
    show({ ...status, ...fields });
    return (await stand.ok("rollout", "status")).split("\n")[1]!.slice(15);
  };
  expect(await state({ phase: "complete", stage: 2 })).toBe("complete");
  expect(await state({ phase: "paused", stage: 2 })).toBe("paused, stage 2 of 2 (100 %)");
  expect(await state({ phase: "stopped", reason: "by an operator" })).toBe(
    "stopped, stage 1 of 2 (2.5 %): by an operator",
  );
  // Its first stage begins in a moment.
  expect(await state({ stage: 0 })).toBe("running, stage 1 of 2 (2.5 %)");
  expect(JSON.parse(await stand.ok("rollout", "status", "-format=json")).rollouts).toMatchObject([{ stage: 0 }]);
});

test("members and devices, a limit, and no earlier version", async () => {
  const { applyTimeoutMs: _, ...rest } = status;
  const mixed: RolloutStatus = {
    ...rest,
    from: "1.5",
    atLeast: 2,
    aggregate: { name: "errors", most: 0.5 },
    problems: [],
    findings: { count: 1, first: [{ name: "d-7", isDevice: true, state: "unhealthy", text: "no radio" }] },
    devices: {
      healthy: 19,
      unhealthy: 1,
      pending: 2,
      failed: 3,
      away: 4,
      isLearning: true,
      versions: [{ version: "1.5", devices: 20, healthy: 19 }],
      problems: [{ device: "d-7", problem: "no radio" }],
    },
  };
  show(mixed);
  expect(await stand.ok("rollout", "status", "app")).toBe(`roll-out    app 1.5
started     2026-01-02 10:00:00
state       running, stage 1 of 2 (2.5 %)
gate        99 % healthy for 5m, at least 2 members, errors at most 0.5
this stage  1 healthy, 1 unhealthy, 0 pending, 0 failed
devices     19 healthy, 1 unhealthy, 2 pending, 3 failed
waiting     for all devices to check in after a gateway change

VERSION  MEMBERS  HEALTHY
1.4      78       78
1.5      2        1

VERSION  DEVICES  HEALTHY
1.5      20       19

NOW           STATE      REASON
d-7 (device)  unhealthy  no radio
`);
  show({ ...mixed, phase: "paused" });
  expect(await stand.ok("rollout", "status", "app")).not.toContain("waiting");
});

test("the output in docs/fleets/rollouts.md", async () => {
  const page = readFileSync(new URL("../../../../../docs/fleets/rollouts.md", import.meta.url), "utf8");
  const [, start, started, shown] =
    /^\$ hearsay (rollout start .*?)\n(.*?)\$ hearsay rollout status app\n(.*?)^```/ms.exec(page)!;
  show(status);
  await stand.ok(...start!.split(" "));
  const [, name, version, { stages, forMs }] = stand.pool.calls[0] as [string, string, string, RolloutStatus];
  const members = { healthy: 1, unhealthy: 0, pending: 1, failed: 0 };
  const versions = [
    { version: "1.4", members: 39, healthy: 39 },
    { version, members: 1, healthy: 1 },
  ];
  const time = new Date(2026, 11, 24, 10, 0, 0);
  const findings = { count: 1, first: [{ name: "web-7", state: "pending", text: "applying 1.5" }] } as const;
  show({
    ...status,
    name,
    version,
    stages,
    forMs,
    members,
    versions,
    time,
    problems: [],
    findings,
  });
  expect(await stand.ok(...start!.split(" "))).toBe(started);
  expect(await stand.ok("rollout", "status", "app")).toBe(shown);
});

test("start prints its warnings, and key says if the key is not kept", async () => {
  show({ ...status, warnings: ["no file \u001b[2J"] });
  expect(await stand.run(["rollout", "start", "-require-files", "app", "1.5"])).toMatchObject({
    code: 0,
    err: expect.stringMatching(/^Warning: no file \\.*\[2J\n$/),
  });
  expect(stand.pool.calls[0]).toEqual(["rollouts.start", "app", "1.5", { requireFiles: true }]);
  const key = {
    code: 0,
    out: `${(await stand.node.rollouts.key()).publicKey}\n`,
    err: expect.stringContaining("start it with -files-dir"),
  };
  expect(await stand.run(["rollout", "key"])).toMatchObject(key);
});

test("a rollback shows what is left, and its causes", async () => {
  const first = [{ name: "d-7", isDevice: true, state: "unhealthy", text: "1.5: no radio" }] as const;
  const findings = { count: 0, first: [] };
  show({ ...status, phase: "back", findings, causes: { count: 21, first } });
  const shown = await stand.ok("rollout", "status", "app");
  expect(shown).toContain("rollback    2 still on 1.5\n");
  expect(shown).toMatch(
    /\nAT THE ROLLBACK {2}STATE {6}REASON\nd-7 \(device\) +unhealthy {2}1.5: no radio\nand 20 more\n$/,
  );
});

test.each<[Partial<RolloutStatus>, number]>([
  [{ phase: "complete" }, 0],
  [{ phase: "back", returning: 0 }, 3],
  [{ phase: "back", returning: 1, applyTimeoutMs: 1 }, 3],
  [{ phase: "stopped" }, 4],
  [{ version: "1.6" }, 4],
])("wait ends after the change %j with the exit code %i", async (change, code) => {
  const steps = [status, { ...status, ...change }];
  stand.node.rollouts.status = async () => (steps.length > 1 ? steps.shift() : steps[0]);
  expect(await stand.run(["rollout", "wait", "app"])).toMatchObject({
    code,
    out: expect.stringMatching(/^\d\d:\d\d:\d\d {2}running, stage 1 of 2 \(2.5 %\); 2 of 80 have 1.5; 1 unhealthy\n/),
  });
});

test.each([
  [["start", "-stages=10", "app", "2"], '-stages must be a percentage such as 10%, received "10"'],
  [["start", "-healthy=0%", "app", "2"], '-healthy must be a percentage such as 10%, received "0%"'],
  [["start", "-for=soon", "app", "2"], '-for must be a duration such as 5m, received "soon"'],
  [["start", "-at-least=0", "app", "2"], '-at-least must be a positive integer, received "0"'],
  [
    ["start", "-most=errors", "app", "2"],
    '-most must be an aggregate and a number, such as error-rate=0.01, received "errors"',
  ],
  [["start", "app"], "VERSION is missing"],
])("refused: %j", async (words, message) => {
  expect(await stand.fails("rollout", ...words)).toContain(message);
  expect(stand.pool.calls).toEqual([]);
});
