/** The short form of `bench/crowd.mjs`, whose played members use the build in `dist`. It counts the members that a node reads, not time. */
import { once } from "node:events";
import { Swim } from "@hearsay/core";
import { WorkerPort } from "@hearsay/node/isolate/worker-port";
import { LivingMembers } from "@hearsay/node/members/living-members";
import { createMirroredNode } from "@hearsay/node/testing/mirrored-node";
import { WallClock } from "@hearsay/node/time/wall-clock";
import { createNode } from "hearsay";
import { schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { expressStore } from "hearsay/rate-limit";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";
import { expect, onTestFinished, test, vi } from "vitest";
import { Crowd, GUEST } from "../../bench/crowd/crowd.mjs";
import { MemberViews } from "../../packages/serf/src/membership/member-views.ts";
import { needsLoopbackAddresses } from "../needs.ts";

const SIZE = 200;
/** Gossip and probes read some members during each attempt, and more on a busy machine. */
const FEW = SIZE / 10;
const ATTEMPTS = 31;
const patience = { timeout: 10_000, interval: 5 };

/** Returns a function that counts the members that were decoded, copied or listed since its last call. */
function countReads(): () => number {
  const single = [
    vi.spyOn(MemberViews.prototype, "of"),
    vi.spyOn(WorkerPort.prototype, "member"),
    vi.spyOn(LivingMembers.prototype, "member"),
  ];
  const lists = [
    vi.spyOn(WorkerPort.prototype, "members"),
    vi.spyOn(LivingMembers.prototype, "members"),
    vi.spyOn(Swim.prototype, "members"),
  ];
  onTestFinished(() => void vi.restoreAllMocks());
  return () => {
    const read = [...single, ...lists].flatMap(({ mock }) => mock.results.flatMap(({ value }) => value ?? []));
    vi.clearAllMocks();
    return new Set(read.map(({ name }) => name)).size;
  };
}

/** A list of this length is merged in several slices. */
const LONG = 1000;

test("a node without data to fetch is not ready while it merges its first list", needsLoopbackAddresses, async () => {
  const crowd = new Crowd();
  await crowd.open(LONG);
  const options = { name: GUEST, bind: "127.0.0.1:0", seeds: [crowd.seed], lazySeeds: true, insecure: true };
  const node = await createNode({ ...options, state: false });
  onTestFinished(() => node.close().then(() => crowd.close()));
  const atFirstJoin = once(node as never, "member-join").then(() => [node.stats().alive < LONG, node.health().ready]);
  await node.join([crowd.seed]);
  expect(await atFirstJoin).toEqual([true, false]);
  expect(node.health().ready).toBe(true);
});

test("a node is ready only with its whole list, and builds no member for that", needsLoopbackAddresses, async () => {
  const crowd = new Crowd();
  await crowd.open(LONG);
  // Each public member has a date.
  const dates = vi.spyOn(WallClock.prototype, "date");
  onTestFinished(() => void vi.restoreAllMocks());
  const options = { name: GUEST, bind: "127.0.0.1:0", seeds: [crowd.seed], lazySeeds: true, insecure: true };
  const node = await createNode(options);
  onTestFinished(() => node.close().then(() => crowd.close()));
  const [listed] = await Promise.all([node.ready().then(() => node.stats().alive), node.join([crowd.seed])]);
  expect(listed).toBe(LONG + 1);
  expect(dates.mock.calls.length).toBeLessThan(LONG / 2);
});

for (const [kind, create] of Object.entries({ plain: createNode, isolate: createMirroredNode })) {
  test(`listeners and rings get each member of a long list once: ${kind}`, needsLoopbackAddresses, async () => {
    const crowd = new Crowd();
    await crowd.open(LONG);
    const node = await create({ name: GUEST, bind: "127.0.0.1:0", insecure: true });
    onTestFinished(() => node.close().then(() => crowd.close()));
    const [joined, added]: [string[], string[]] = [[], []];
    node.on("member-join", ({ name }) => joined.push(name));
    node.ring().on("change", (change) => added.push(...change.added));
    await node.join([crowd.seed]);
    const others = node.alive().map(({ name }) => name);
    expect(others).toHaveLength(LONG);
    expect(joined.filter((name) => name !== GUEST).sort()).toEqual(others);
    expect(added.sort()).toEqual(others);
  });

  test(`a change of one member reads no other members: ${kind}`, needsLoopbackAddresses, async () => {
    const crowd = new Crowd();
    await crowd.open(SIZE);
    const node = await create({ name: GUEST, bind: "127.0.0.1:0", seeds: [crowd.seed], insecure: true });
    onTestFinished(() => node.close().then(() => crowd.close()));
    await node.ready();
    const ring = node.ring();
    ring.onRelease(() => {});
    const cache = createCache(node, { name: "users", maxBytes: 1_000_000 });
    expressStore(node).init({ windowMs: 60_000 });
    schedule(node, "report", { everyMs: 2 ** 40 }, () => {});
    new Server({ adapter: createAdapter(node) });
    const useAll = async () => {
      await vi.waitUntil(() => node.alive({}, { self: true }).length === crowd.aliveCount, patience);
      expect(ring.owners("key", 2 * SIZE)).toHaveLength(crowd.aliveCount);
      expect(ring.owner("key")?.name).toBe(node.owner("key")?.name);
      node.alive({ role: "web" });
      node.metrics();
      expect(node.members().length).toBeGreaterThan(SIZE);
      node.health();
      await cache.set("key", 1);
    };
    await useAll();

    const reads = countReads();
    for (const change of [() => crowd.join(), () => crowd.leave(), () => crowd.fail(1)]) {
      // The start of the job and the probes of the rate limit visit all members, at times of their own.
      const counts: number[] = [];
      for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
        await change();
        await useAll();
        counts.push(reads());
      }
      const median = counts.toSorted((a, b) => a - b)[Math.floor(ATTEMPTS / 2)];
      expect(median, `${change}: ${counts}`).toBeLessThanOrEqual(FEW);
    }
    for (const { name } of node.members()) node.member(name);
    expect(reads()).toBeGreaterThan(SIZE);

    // A change without an event reaches the program, too.
    const name = crowd.join();
    await useAll();
    crowd.intendLeave(name);
    await vi.waitUntil(() => node.member(name)?.status === "leaving", patience);
    expect(node.alive().map((one) => one.name)).not.toContain(name);
  });
}
