/** `hearsay health`: output and exit codes. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { CliStand } from "../../../test/cli.ts";
import { memberRecord, showMembers } from "../../../test/members.ts";
import { COMMANDS } from "../../rpc/commands/commands.ts";

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open();
});
afterEach(() => stand[Symbol.asyncDispose]());

const isolate = () => stand.pool.fail("n2", { powerCut: true });

test("ready, isolated and leaving", async () => {
  expect(await stand.run(["health"])).toEqual({ code: 0, out: "ready\n", err: "" });
  await isolate();
  const { code, out } = await stand.run(["health"]);
  expect([code, out]).toEqual([0, expect.stringMatching(/^ready\n {2}isolated: no other member can be reached .*\n$/)]);
  expect(await stand.run(["health", "-connected"])).toMatchObject({
    code: 3,
    out: expect.stringMatching(/^not ready\n/),
  });
  await stand.node.leave();
  expect(await stand.run(["health"])).toMatchObject({ code: 3, out: expect.stringContaining("leaving: ") });
  expect(await stand.run(["health", "-live"])).toMatchObject({ code: 0, out: expect.stringMatching(/^not ready\n/) });
});

test("a reason that names the library's forceLeave gets the command, on standard error", async () => {
  await isolate();
  expect((await stand.run(["health"])).err).toBe('To call forceLeave, run "hearsay force-leave NODE".\n');
  expect((await stand.run(["health", "-format=json"])).err).toBe("");
});

test("an agent that has failed is not live", async () => {
  stand.host.watch.onFailure("the node has stopped");
  expect(await stand.run(["health", "-live"])).toEqual({
    code: 4,
    out: "not live\n  failed: the agent has failed: the node has stopped\n",
    err: "",
  });
});

test("json", async () => {
  await isolate();
  const { code, out } = await stand.run(["health", "-format=json", "-connected"]);
  const isolated = { code: "isolated", severity: "not-ready", message: expect.stringContaining("(1 failed)") };
  expect([code, JSON.parse(out)]).toEqual([3, { live: true, ready: false, reasons: [isolated] }]);
});

test("a Serf agent: judged from its members and counters", async () => {
  const commands = COMMANDS as Map<string, never>;
  const command = commands.get("health")!;
  commands.delete("health");
  try {
    expect(await stand.run(["health"])).toEqual({ code: 0, out: "ready\n", err: "" });
    await isolate();
    expect(await stand.run(["health"])).toMatchObject({ code: 0, out: expect.stringContaining("isolated") });
    showMembers(stand.node, [memberRecord("n1", { status: "leaving" })]);
    expect(await stand.run(["health"])).toMatchObject({ code: 3, out: expect.stringContaining("leaving") });
  } finally {
    commands.set("health", command);
  }
});

test("no agent, and a wrong token", async () => {
  expect(await stand.run(["health", "-rpc-auth=wrong"])).toMatchObject({
    code: 1,
    err: expect.stringContaining("Invalid authentication token"),
  });
  await stand[Symbol.asyncDispose]();
  expect(await stand.run(["health"])).toEqual({
    code: 5,
    out: "",
    err: expect.stringMatching(/^Error connecting to the agent at .*connection refused.*\n$/),
  });
});
