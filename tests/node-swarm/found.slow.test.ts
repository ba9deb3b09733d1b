/** Shrunk histories of faults that the swarm has found. `npm run swarm -- SEED` prints such a test. */
import { expect, test } from "vitest";
import { fixedSeeds } from "../seeds.ts";
import { drawBaseHistory, drawHistory } from "./draw.ts";
import { drawOwnerHistory } from "./draw-owners.ts";
import type { History } from "./history.ts";
import { runHistory } from "./run.ts";

fixedSeeds();

const expectNoViolation = async (history: History) => expect((await runHistory(history)).violations).toEqual([]);

test.each([8000, 16_000])("a gateway whose last device returns to another one after %i ms withdraws its count", (ms) =>
  expectNoViolation({
    seed: 112,
    nodes: [
      { name: "n0", isGateway: true },
      { name: "n2", isGateway: true },
    ],
    devices: [{ name: "d0", power: "mains" }],
    steps: [
      { do: "roll-out", on: "n0", version: "v1", hasFile: false },
      { do: "command", on: "n0", command: "stop" },
      { do: "stop", on: "n2", by: "leave" },
      { do: "wait", ms },
      { do: "start", on: "n2" },
      { do: "wait", ms: 40_000 },
    ],
  }),
);

test("a subscription that begins behind a cut gets the earlier process of a sender in another zone", () =>
  expectNoViolation({
    seed: 200283,
    nodes: [
      { name: "n0", zone: "eu" },
      { name: "n1", zone: "us", subscribes: true },
      { name: "n2", zone: "eu" },
      { name: "n3", zone: "us" },
    ],
    devices: [],
    steps: [
      { do: "wait", ms: 4000 },
      { do: "wait", ms: 3000 },
      { do: "publish", on: "n0", scope: "all", count: 1, bytes: 40000 },
      { do: "wait", ms: 9000 },
      { do: "wait", ms: 1000 },
      { do: "partition", side: ["n3"] },
      { do: "subscribe", on: "n3", scope: "all" },
      { do: "wait", ms: 4000 },
      { do: "publish", on: "n0", scope: "all", count: 3, bytes: 2000 },
      { do: "wait", ms: 1000 },
      { do: "stop", on: "n0", by: "power-cut" },
      { do: "wait", ms: 3000 },
      { do: "start", on: "n0" },
      { do: "wait", ms: 300 },
      { do: "publish", on: "n0", scope: "all", count: 6, bytes: 5000 },
      { do: "wait", ms: 1 },
      { do: "partition", side: ["n0"] },
      { do: "wait", ms: 9000 },
    ],
  }));

test("a new subscription of all zones gets no old message of a sender whose clock was set back", () =>
  expectNoViolation({
    seed: 118367,
    nodes: [
      { name: "n0", zone: "eu" },
      { name: "n2", zone: "eu", subscribes: true },
      { name: "n4", zone: "eu" },
    ],
    devices: [],
    steps: [
      { do: "publish", on: "n0", scope: "all", count: 1, bytes: 0 },
      { do: "wait", ms: 9000 },
      { do: "stop", on: "n0", by: "crash" },
      { do: "stop", on: "n2", by: "leave" },
      { do: "start", on: "n0" },
      { do: "start", on: "n2" },
      { do: "clock", on: "n0", offsetMs: -330000 },
    ],
  }));

test("in the mode observe, a member that has not answered is asked for its proof again", () =>
  expectNoViolation({
    seed: 82,
    signedClaims: "observe",
    nodes: [{ name: "n1" }, { name: "n3" }],
    devices: [],
    steps: [
      { do: "stop", on: "n3", by: "crash" },
      { do: "link", on: "n1", blocksUdp: true },
      { do: "start", on: "n3" },
      { do: "wait", ms: 9000 },
    ],
  }));

test("a full disk at the first use of files or roll-outs is a FILE_STORAGE, and ends when there is space again", () =>
  expectNoViolation({
    seed: 218,
    nodes: [{ name: "n0", installs: true }],
    devices: [],
    steps: [
      { do: "disk", on: "n0", isFull: true },
      { do: "roll-out", on: "n0", version: "v1", hasFile: false },
      { do: "fetch", on: "n0", file: "f0" },
      { do: "wait", ms: 1000 },
      { do: "disk", on: "n0", isFull: false },
      { do: "wait", ms: 1000 },
      { do: "publish-file", on: "n0", file: "f0", scope: "zone", bytes: 1 },
    ],
  }));

test("the first bridge corrects its own view after another bridge has sent notices", () =>
  expectNoViolation({
    seed: 523,
    nodes: [
      { name: "n0", zone: "eu" },
      { name: "n2", zone: "eu" },
      { name: "n3", zone: "us" },
    ],
    devices: [],
    steps: [
      { do: "partition", side: ["n2"] },
      { do: "wait", ms: 3000 },
    ],
  }));

test("a key that arrives during a pause expires later by no more than its packet has waited", () =>
  expectNoViolation({
    seed: 1204,
    nodes: [{ name: "n0" }, { name: "n1" }, { name: "n2" }],
    devices: [],
    steps: [
      { do: "pause", on: "n2", ms: 12_000 },
      { do: "wait", ms: 3000 },
      { do: "set-own", on: "n1", key: "c", bytes: 1200, ttl: 5000 },
      { do: "wait", ms: 3000 },
      { do: "link", on: "n1", blocksUdp: true },
      { do: "wait", ms: 15_000 },
    ],
  }));

test("a member that first hands over the data of all zones confirms no data of its own zone meanwhile", () =>
  expectNoViolation({
    seed: 1853,
    nodes: [
      { name: "n0", zone: "eu" },
      { name: "n1", zone: "us" },
      { name: "n3", zone: "us" },
      { name: "n4", zone: "eu" },
    ],
    devices: [],
    steps: [
      { do: "add", on: "n1", scope: "zone", counter: "a" },
      { do: "wait", ms: 9000 },
      { do: "add", on: "n1", scope: "all", counter: "a" },
      { do: "stop", on: "n0", by: "leave" },
      { do: "stop", on: "n1", by: "leave" },
      { do: "stop", on: "n3", by: "leave" },
    ],
  }));

test("a subscriber that has become a bridge receives from a sender that restarts with its clock set back", () =>
  expectNoViolation({
    seed: 810,
    nodes: [
      { name: "n0", zone: "eu", subscribes: true },
      { name: "n1", zone: "us" },
      { name: "n3", zone: "us", subscribes: true },
    ],
    devices: [],
    steps: [
      { do: "clock", on: "n1", offsetMs: -330_000 },
      { do: "stop", on: "n0", by: "power-cut" },
      { do: "stop", on: "n1", by: "power-cut" },
      { do: "wait", ms: 9000 },
      { do: "start", on: "n1" },
      { do: "wait", ms: 300 },
      { do: "publish", on: "n1", scope: "all", count: 12, bytes: 1200 },
    ],
  }));

test("a subscriber that was cut off receives a message that only another zone has kept, after its sender has restarted", () =>
  expectNoViolation({
    seed: 968,
    nodes: [
      { name: "n0", zone: "eu", subscribes: true },
      { name: "n1", zone: "us", subscribes: true },
      { name: "n2", zone: "eu", subscribes: true },
      { name: "n3", zone: "us", subscribes: true },
    ],
    devices: [],
    steps: [
      { do: "set", on: "n2", key: "a", scope: "zone", bytes: 0 },
      { do: "partition", side: ["n3"] },
      { do: "wait", ms: 9000 },
      { do: "publish", on: "n1", scope: "all", count: 1, bytes: 10_000 },
      { do: "wait", ms: 30 },
      { do: "stop", on: "n0", by: "leave" },
      { do: "wait", ms: 30 },
      { do: "stop", on: "n1", by: "crash" },
      { do: "start", on: "n0" },
    ],
  }));

test("a restarted bridge offers other zones the messages that it fetches from its own zone", () =>
  expectNoViolation({
    seed: 968,
    nodes: [
      { name: "n0", zone: "eu", subscribes: true },
      { name: "n1", zone: "us", subscribes: true },
      { name: "n2", zone: "eu", subscribes: true },
      { name: "n3", zone: "us", subscribes: true },
    ],
    devices: [],
    steps: [
      { do: "wait", ms: 300 },
      { do: "fetch", on: "n3", file: "f0" },
      { do: "publish-file", on: "n1", file: "f1", scope: "all", bytes: 3000 },
      { do: "stop", on: "n0", by: "crash" },
      { do: "wait", ms: 1000 },
      { do: "partition", side: ["n3"] },
      { do: "wait", ms: 9000 },
      { do: "publish", on: "n1", scope: "all", count: 1, bytes: 10000 },
      { do: "wait", ms: 30 },
      { do: "wait", ms: 30 },
      { do: "stop", on: "n1", by: "crash" },
    ],
  }));

test("a node that has asked its seeds for proofs in vain is not ready alone when its join ends", () =>
  expectNoViolation({
    seed: 1061,
    signedClaims: "enforce",
    nodes: [
      { name: "n0", isGateway: true, subscribes: true },
      { name: "n1", subscribes: true },
      { name: "n2", hasStateFile: true, isGateway: true, subscribes: true },
      { name: "n3", subscribes: true },
    ],
    devices: [{ name: "d0", power: "mains" }],
    steps: [
      { do: "request", on: "n0", to: "n1", count: 1, bytes: 0, ms: 0 },
      { do: "wait", ms: 30 },
      { do: "set", on: "n2", key: "a", scope: "zone", bytes: 2000 },
      { do: "publish-file", on: "n2", file: "f0", scope: "zone", bytes: 1 },
      { do: "wait", ms: 1000 },
      { do: "stop", on: "n1", by: "crash" },
      { do: "wait", ms: 3000 },
      { do: "stop", on: "n0", by: "power-cut" },
      { do: "stop", on: "n2", by: "power-cut" },
      { do: "stop", on: "n3", by: "power-cut" },
      { do: "stop", on: "d0", by: "power-cut" },
      { do: "start", on: "n0" },
      { do: "start", on: "n1" },
      { do: "wait", ms: 30 },
      { do: "start", on: "n2" },
      { do: "start", on: "n3" },
      { do: "start", on: "d0" },
      { do: "publish", on: "n1", scope: "zone", count: 1, bytes: 1200 },
      { do: "wait", ms: 1 },
      { do: "publish", on: "n0", scope: "zone", count: 1, bytes: 0 },
      { do: "wait", ms: 1 },
      { do: "wait", ms: 1 },
      { do: "partition", side: ["n0", "n1", "n3"] },
      { do: "wait", ms: 9000 },
    ],
  }));

test("a subscriber with an empty log does not hide the records that another one holds", () =>
  expectNoViolation({
    seed: 1191,
    keptMessages: 4,
    nodes: [
      { name: "n0", subscribes: true },
      { name: "n1", subscribes: true },
      { name: "n2", subscribes: true },
      { name: "n3" },
      { name: "n4" },
    ],
    devices: [],
    steps: [
      { do: "wait", ms: 4000 },
      { do: "wait", ms: 300 },
      { do: "partition", side: ["n0"] },
      { do: "wait", ms: 4000 },
      { do: "wait", ms: 1000 },
      { do: "wait", ms: 9000 },
      { do: "stop", on: "n0", by: "leave" },
      { do: "start", on: "n0" },
      { do: "wait", ms: 300 },
      { do: "heal" },
      { do: "wait", ms: 300 },
      { do: "wait", ms: 3000 },
      { do: "unsubscribe", on: "n2", scope: "zone" },
      { do: "partition", side: ["n0", "n2", "n3"] },
      { do: "wait", ms: 1000 },
      { do: "stop", on: "n0", by: "leave" },
      { do: "wait", ms: 3000 },
      { do: "start", on: "n0" },
      { do: "wait", ms: 1000 },
      { do: "partition", side: ["n1"] },
      { do: "subscribe", on: "n1", scope: "zone" },
      { do: "wait", ms: 4000 },
      { do: "publish", on: "n0", scope: "zone", count: 40, bytes: 200 },
      { do: "wait", ms: 1000 },
      { do: "subscribe", on: "n2", scope: "zone", resumes: true },
      { do: "wait", ms: 3000 },
      { do: "subscribe", on: "n4", scope: "zone", resumes: true },
      { do: "publish", on: "n0", scope: "zone", count: 6, bytes: 5000 },
      { do: "wait", ms: 1000 },
      { do: "stop", on: "n0", by: "crash" },
    ],
  }));

test.each([71, 231, 439, 483, 591, 1191])(
  "subscriptions that begin in a partition keep the contract of channels: seed %i",
  (seed) => expectNoViolation(drawBaseHistory(seed)),
);

test("no outdated document outlasts a partition in which one side has restarted", () =>
  expectNoViolation(drawOwnerHistory(2_000_089)));

test("a process that has restarted in a partition is lost, although it knew the other side as suspects", () =>
  expectNoViolation(drawOwnerHistory(2_000_191)));

test("the return of a paused member is no loss for a member that entered the ring after it", () =>
  expectNoViolation(drawOwnerHistory(2_000_345)));

test("a write to the cache that has waited for an earlier one rejects in time", () =>
  expectNoViolation(drawOwnerHistory(2_000_177)));

test("a delete behind a partition counts, although its owner crashes before the sides meet", () =>
  expectNoViolation({
    seed: 1,
    owners: { parts: ["cache"], saveMs: 0 },
    nodes: ["n0", "n1", "n2", "n3", "n4"].map((name) => ({ name })),
    devices: [],
    steps: [
      { do: "partition", side: ["n1", "n3"] },
      { do: "wait", ms: 10_000 },
      { do: "use", on: "n0", call: "set", keys: "de" },
      { do: "wait", ms: 500 },
      { do: "use", on: "n3", call: "delete", keys: "de" },
      { do: "wait", ms: 100 },
      { do: "stop", on: "n1", by: "crash" },
      { do: "heal" },
      { do: "use", on: "n3", call: "get", keys: "de", times: 20, everyMs: 1000 },
      { do: "wait", ms: 20_000 },
    ],
  }));

test("a set that has waited for exactly one backoff in a deploy counts as delayed", () =>
  expectNoViolation({
    seed: 2_000_061,
    owners: { parts: ["cache"], saveMs: 500 },
    nodes: ["n0", "n1", "n2", "n3"].map((name) => ({ name })),
    devices: [],
    steps: [
      { do: "stop", on: "n0", by: "leave" },
      { do: "use", on: "n3", call: "set", keys: "aef", ms: 0 },
    ],
  }));

test("the tombstones of guests count as a limited table", () =>
  expectNoViolation({
    seed: 120,
    nodes: [{ name: "n3" }, { name: "g2", isGuest: true }, { name: "g4", isGuest: true }],
    devices: [],
    steps: [
      { do: "measure" },
      { do: "start", on: "g2" },
      { do: "wait", ms: 4000 },
      { do: "stop", on: "g2", by: "leave" },
      { do: "measure" },
      { do: "start", on: "g4" },
      { do: "wait", ms: 4000 },
      { do: "stop", on: "g4", by: "leave" },
      { do: "measure" },
    ],
  }));

test("the time of a guest's last message is forgotten with the guest", () => expectNoViolation(drawHistory(160)));

test("a starting member is the last resort of a ring whose other members have drained", () =>
  expectNoViolation({
    seed: 89,
    signedClaims: "enforce",
    nodes: [{ name: "n0" }, { name: "n1" }, { name: "n2" }],
    devices: [],
    steps: [
      { do: "stop", on: "n0", by: "crash" },
      { do: "stop", on: "n2", by: "crash" },
      { do: "drain", on: "n1" },
      { do: "wait", ms: 1000 },
      { do: "start", on: "n0" },
      { do: "wait", ms: 30 },
    ],
  }));

test("a subscription counts no messages of an earlier process whose end it learns late", () =>
  expectNoViolation({
    seed: 295,
    nodes: [{ name: "n0" }, { name: "n1", subscribes: true }, { name: "n2" }, { name: "n3" }],
    devices: [],
    steps: [
      { do: "partition", side: ["n3"] },
      { do: "wait", ms: 4000 },
      { do: "heal" },
      { do: "publish", on: "n2", scope: "zone", count: 12, bytes: 200 },
      { do: "wait", ms: 300 },
      { do: "stop", on: "n2", by: "crash" },
      { do: "wait", ms: 3000 },
      { do: "start", on: "n2" },
      { do: "wait", ms: 1000 },
      { do: "publish", on: "n2", scope: "zone", count: 6, bytes: 5000 },
      { do: "subscribe", on: "n3", scope: "zone" },
      { do: "partition", side: ["n0"] },
      { do: "subscribe", on: "n1", scope: "zone" },
      { do: "wait", ms: 4000 },
      { do: "wait", ms: 300 },
      { do: "subscribe", on: "n1", scope: "zone", resumes: true },
      { do: "stop", on: "n2", by: "power-cut" },
      { do: "wait", ms: 1000 },
      { do: "publish", on: "n2", scope: "zone", count: 12, bytes: 200 },
      { do: "wait", ms: 300 },
      { do: "partition", side: ["n3"] },
      { do: "subscribe", on: "n3", scope: "zone" },
      { do: "wait", ms: 4000 },
    ],
  }));

// The log of n2 begins with the third message, and only n1 has the first two.
test("a resumed subscription gets the retained messages before the handover of a later subscriber", () =>
  expectNoViolation({
    seed: 1,
    nodes: [{ name: "n0" }, { name: "n1", subscribes: true }, { name: "n2" }, { name: "n3", subscribes: true }],
    devices: [],
    steps: [
      { do: "unsubscribe", on: "n3", scope: "zone" },
      { do: "wait", ms: 2000 },
      { do: "publish", on: "n0", scope: "zone", count: 2, bytes: 0 },
      { do: "wait", ms: 2000 },
      { do: "subscribe", on: "n2", scope: "zone" },
      { do: "wait", ms: 1000 },
      { do: "publish", on: "n0", scope: "zone", count: 1, bytes: 0 },
      { do: "wait", ms: 2000 },
      { do: "stop", on: "n0", by: "crash" },
      { do: "partition", side: ["n1"] },
      { do: "wait", ms: 30_000 },
      { do: "stop", on: "n2", by: "leave" },
      { do: "wait", ms: 5000 },
      { do: "heal" },
      { do: "wait", ms: 60_000 },
      { do: "subscribe", on: "n3", scope: "zone", resumes: true },
      { do: "wait", ms: 15_000 },
    ],
  }));

test("onMissed does not count the messages of a process that has yet to raise its generation", () =>
  expectNoViolation({ ...drawHistory(70_035), seed: 1 }));

test("a subscription forgets the presumed losses of members that are long gone", () =>
  expectNoViolation(drawHistory(440)));

test("a subscriber that becomes a bridge gets no old message of a restarted sender", () =>
  expectNoViolation(drawHistory(128)));

test("a subscription that begins during its bridge's pause gets no message from before", () =>
  expectNoViolation({
    seed: 128,
    nodes: ["us", "eu", "us", "eu"].map((zone, i) => ({ name: `n${i + 1}`, zone, subscribes: true })),
    devices: [],
    steps: [
      { do: "wait", ms: 30 },
      { do: "publish", on: "n2", scope: "all", count: 1, bytes: 1200 },
      { do: "wait", ms: 1 },
      { do: "stop", on: "n3", by: "leave" },
      { do: "stop", on: "n2", by: "leave" },
      { do: "pause", on: "n1", ms: 12000 },
      { do: "wait", ms: 1000 },
      { do: "start", on: "n3" },
    ],
  }));

// The later processes are otherwise offered to the bridge in each round, and refused.
test("a new bridge takes the messages of all earlier processes of a sender", () => expectNoViolation(drawHistory(95)));

// The sender's answer to a hello names no start in its earlier processes, so each offer of their messages causes an inquiry.
test.each([359, 443])(
  "the rounds end although a new bridge refuses another bridge's earlier process: seed %i",
  (seed) => expectNoViolation(drawHistory(seed)),
);

test("a subscription that began during a cut counts the messages that have left the retention since it was ready", () =>
  expectNoViolation({
    seed: 411,
    keptMessages: 4,
    nodes: [
      { name: "n0", zone: "eu", subscribes: true },
      { name: "n2", zone: "eu" },
      { name: "n4", zone: "eu" },
    ],
    devices: [],
    steps: [
      { do: "partition", side: ["n2"] },
      { do: "subscribe", on: "n2", scope: "all" },
      { do: "wait", ms: 4000 },
      { do: "publish", on: "n0", scope: "all", count: 12, bytes: 200 },
    ],
  }));

test("a device that two gateways have counted excuses no silent canary", () =>
  expectNoViolation({
    seed: 8100024,
    firmware: { bricks: 1, healthy: 0.99, installMs: 12000, neverWakes: true },
    nodes: [
      { name: "g1", isGateway: true },
      { name: "g3", isGateway: true },
      { name: "p4", isGuest: true },
    ],
    devices: [
      { name: "d5", power: "battery" },
      { name: "d6", power: "battery" },
      { name: "d7", power: "battery" },
      { name: "d8", power: "battery" },
      { name: "d9", power: "battery" },
    ],
    steps: [
      { do: "start", on: "p4" },
      { do: "await", on: "p4" },
      { do: "wait", ms: 22000 },
      { do: "roll-out", on: "p4", version: "v1", hasFile: true },
      { do: "wait", ms: 2525 },
      { do: "stop", on: "g1", by: "close" },
      { do: "wait", ms: 2000 },
    ],
  }));

test("a new subscriber of another zone is told of no old loss: seed 118367", () =>
  expectNoViolation(drawHistory(118367)));

test("the time at which a bridge skips a gap does not pass for the date of the messages", () =>
  expectNoViolation({
    seed: 118367,
    keptMessages: 4,
    nodes: [
      { name: "n0", zone: "eu" },
      { name: "n1", zone: "us", subscribes: true },
      { name: "n2", zone: "eu", subscribes: true },
    ],
    devices: [],
    steps: [
      { do: "publish", on: "n0", scope: "all", count: 12, bytes: 200 },
      { do: "wait", ms: 3000 },
      { do: "stop", on: "n0", by: "leave" },
      { do: "stop", on: "n1", by: "leave" },
    ],
  }));

test("the date of a new bridge's start does not pass for a loss in a subscription that began earlier", () =>
  expectNoViolation({
    seed: 228,
    nodes: [
      { name: "n1", zone: "us", subscribes: true },
      { name: "n2", zone: "eu", subscribes: true },
      { name: "g0", zone: "eu", subscribes: true, isGuest: true },
    ],
    devices: [],
    steps: [
      { do: "publish", on: "n1", scope: "all", count: 1, bytes: 0 },
      { do: "start", on: "g0" },
      { do: "wait", ms: 9000 },
    ],
  }));
