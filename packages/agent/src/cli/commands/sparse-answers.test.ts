/** Commands with agents that report less, such as Serf agents. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { CliStand } from "../../../test/cli.ts";
import { memberRecord, showMembers } from "../../../test/members.ts";
import { COMMANDS } from "../../rpc/commands/commands.ts";

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open();
});
afterEach(() => stand[Symbol.asyncDispose]());

test("an agent that does not report its name: the commands that need it say what to do", async () => {
  stand.host.stats = () => ({});
  expect(await stand.fails("alive")).toBe("1 The agent did not report its own name; add -self\n");
  expect(await stand.ok("alive", "-self")).toMatch(/^n1 .*\nn2 .*\n$/);
  expect(await stand.fails("rtt", "n2")).toBe("1 The agent did not report its own name; specify both node names\n");
});

test("the health of a Serf agent: its members and its queues are counted", async () => {
  const commands = COMMANDS as Map<string, never>;
  const command = commands.get("health")!;
  commands.delete("health");
  const queues: Record<string, Record<string, string>> = {};
  stand.host.stats = () => ({ agent: { name: "n1" }, ...queues });
  const reasons = async () => (JSON.parse((await stand.run(["health", "-format=json"])).out) as Health).reasons;
  try {
    // The agent itself is not one of the others.
    const members = ["n1", "n2", "n3", "n4"].map((name) =>
      memberRecord(name, { status: ["n1", "n2"].includes(name) ? "alive" : "failed" }),
    );
    showMembers(stand.node, members);
    expect(await reasons()).toEqual([]);
    members.push(memberRecord("n5", { status: "failed" }));
    expect(await reasons()).toMatchObject([{ code: "minority", message: expect.stringMatching(/^3 of 5 members/) }]);
    // A pool of one has no reason `queue`.
    members.length = 2;
    Object.assign(queues, {
      serf: { intent_queue: "202", event_queue: "203", query_queue: "204" },
    });
    expect((await reasons()).map(({ message }) => message.split(" queue:")[0])).toEqual([
      "202 messages are waiting in the intent",
      "203 messages are waiting in the event",
      "204 messages are waiting in the query",
    ]);
  } finally {
    commands.set("health", command);
  }
});

interface Health {
  readonly reasons: readonly { readonly code: string; readonly message: string }[];
}
