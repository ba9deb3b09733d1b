/** Tests how a node contacts the members of its earlier run, in virtual time. */
import type { Endpoint } from "@hearsay/core";
import { expect, test } from "vitest";
import { turns } from "../testing/fake-machine.ts";
import { FakeTime } from "../testing/fake-time.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { Scheduler } from "../time/scheduler.ts";
import { Rejoiner } from "./rejoin.ts";
import type { MembershipStatus } from "./rejoin-plan.ts";

const at = (port: number) => ({ address: "10.0.0.1", port });
const member = (name: string, port: number) => ({ name, ...at(port) });

interface Setting {
  readonly members?: readonly ReturnType<typeof member>[];
  readonly failed?: readonly ReturnType<typeof member>[];
  /** Ports that answer. */
  readonly answering?: readonly number[];
}

function stand({ members = [], failed = [], answering = [] }: Setting) {
  const time = new FakeTime();
  const { logger, lines } = recordingLogger();
  const contacted: number[] = [];
  const forgotten: string[] = [];
  const state = {
    answering: new Set(answering),
    alive: [at(1)] as Endpoint[],
    own: new Set(["10.0.0.1:1"]),
    statuses: {} as Record<string, MembershipStatus>,
    isClosed: false,
  };
  const rejoiner = new Rejoiner({
    random: Math.random,
    pool: {
      members,
      failed,
      statusOf: (name) => state.statuses[name] ?? "missing",
      forget: (name) => void forgotten.push(name),
    },
    name: "me",
    ownAddresses: () => state.own,
    aliveCount: () => state.alive.length,
    living: () => state.alive,
    exchange: async ({ port }) => {
      contacted.push(port);
      if (state.isClosed) throw new Error("the node is closed");
      return state.answering.has(port) ? undefined : { code: "refused", text: "refused" };
    },
    giveUpMs: 100_000,
    scheduler: new Scheduler(time),
    logger,
  });
  const run = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 500) {
      time.advance(500);
      await turns();
    }
  };
  const texts = (level: string) => lines.filter((line) => line.level === level).map(({ message }) => message);
  return { contacted, forgotten, rejoiner, run, state, texts, time };
}

test("without an answer one warning is logged, until a member has answered", async () => {
  const { contacted, rejoiner, run, state, texts } = stand({ members: [member("b", 2), member("c", 3)] });
  expect(rejoiner.hasMembers).toBe(true);
  rejoiner.start();
  await turns();
  expect(contacted.toSorted()).toEqual([2, 3]);
  await run(20_000);
  expect(contacted.length).toBeGreaterThan(6);
  expect(texts("warn")).toEqual(["none of the 2 members in the snapshot can be reached"]);
  state.answering.add(3);
  await run(16_000);
  expect(texts("info")).toEqual(["rejoined the pool via c 10.0.0.1:3, from the snapshot"]);
  rejoiner.stop();
  const { length } = contacted;
  await run(60_000);
  expect(contacted).toHaveLength(length);
});

test("of many members 16 are tried in the first round", async () => {
  const members = Array.from({ length: 40 }, (_, i) => member(`m${i}`, 100 + i));
  const { contacted, rejoiner, texts } = stand({ members });
  rejoiner.start();
  await turns();
  expect(new Set(contacted).size).toBe(16);
  expect(texts("warn")).toEqual(["none of the 16 members tried out of 40 in the snapshot can be reached"]);
  rejoiner.stop();
});

test("members that have left, and addresses of this node and of living members, are not contacted", async () => {
  const members = [member("me", 9), member("left", 2), member("renamed", 1), member("restarted", 3), member("here", 4)];
  const { contacted, forgotten, rejoiner, state } = stand({ members, failed: [member("late", 5)] });
  state.statuses = { left: "gone", here: "member" };
  state.alive.push(at(3));
  rejoiner.start();
  await turns();
  expect([forgotten.toSorted(), contacted.filter((port) => port !== 5)]).toEqual([
    ["left", "renamed", "restarted"],
    [],
  ]);
  rejoiner.stop();
});

test("a node that was alone in its earlier run contacts no members", () => {
  for (const setting of [{}, { members: [member("me", 5), member("old-name", 1)] }]) {
    expect(stand(setting).rejoiner.hasMembers).toBe(false);
  }
  expect(stand({ failed: [member("b", 2)] }).rejoiner.hasMembers).toBe(true);
});

test("with a new address the missing members are contacted soon", async () => {
  const { contacted, rejoiner, run } = stand({ members: [member("b", 2)] });
  rejoiner.start();
  await run(60_000);
  // The pause is now 7.5 to 15 s.
  const { length } = contacted;
  rejoiner.catchUp();
  await run(1500);
  expect(contacted.length).toBeGreaterThan(length);
  rejoiner.stop();
  rejoiner.catchUp();
});

test("after its return a node exchanges state with each living member once", async () => {
  const { contacted, rejoiner, run, state } = stand({ members: [member("b", 2)], answering: [2, 3, 4] });
  rejoiner.start();
  await turns();
  expect(contacted.splice(0)).toEqual([2]);
  state.alive.push(at(2), at(3), at(4));
  state.statuses = { b: "member" };
  rejoiner.onMembersChanged();
  await run(10_000);
  expect(contacted.splice(0).toSorted()).toEqual([2, 3, 4]);
  state.alive.push(at(5));
  rejoiner.onMembersChanged();
  await run(10_000);
  expect(contacted.splice(0).toSorted()).toEqual([2, 3, 4, 5]);
  // A member that joins long after the return learns of the others by gossip.
  await run(60_000);
  rejoiner.onMembersChanged();
  await run(10_000);
  expect(contacted).toEqual([]);
  rejoiner.stop();
});

test("an exchange that fails while the node closes is not reported", async () => {
  const { rejoiner, state, texts } = stand({ members: [member("b", 2)] });
  state.isClosed = true;
  rejoiner.start();
  rejoiner.stop();
  await turns();
  expect(texts("warn")).toEqual([]);
  const other = stand({ members: [member("b", 2)] });
  other.state.isClosed = true;
  other.rejoiner.start();
  await turns();
  expect(other.texts("warn")).toEqual(["snapshot: Error: the node is closed"]);
  other.rejoiner.stop();
});
