/** Requests and their connections between this version and the releases since 0.3.0, in both directions. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, type HearsayNode, type NodeError } from "hearsay";
import { describe, expect, it, onTestFinished } from "vitest";
import { fourthRelease, releasedLibrary, thirdRelease } from "../../scripts/released.mjs";
import { fullOnly, isFullTier } from "../../tests/tiers.ts";

const [key, nextKey] = [1, 2].map((byte) => new Uint8Array(32).fill(byte)) as [Uint8Array, Uint8Array];

async function start(release: string, name: "old" | "new", seed?: HearsayNode): Promise<HearsayNode> {
  const create = name === "old" ? (await releasedLibrary(release)).createNode : createNode;
  const node = await create({ name, bind: "127.0.0.1:0", keys: [key], seeds: seed ? [`127.0.0.1:${seed.port}`] : [] });
  onTestFinished(() => node.close());
  node.handle("echo", (value) => value);
  return node;
}

const connectionDrops = (node: HearsayNode) =>
  Object.entries(node.stats().drops).filter(([reason, count]) => /malformed|unknown-type/.test(reason) && count > 0);

/** Sends requests of 5 ms until the callee has left. Returns the outcomes, with whether the handler has run. */
async function outcomesOfLeave(caller: HearsayNode, callee: HearsayNode): Promise<string[]> {
  const ran = new Set<unknown>();
  const outcomes = new Set<string>();
  let [count, hasLeft] = [0, false];
  callee.handle("work", (id) => ran.add(id) && sleep(5));
  const lanes = Array.from({ length: 8 }, async () => {
    for (; !hasLeft; await sleep(1)) {
      const id = count++;
      const code = await caller.request(callee.name, "work", id).catch((error: NodeError) => error.code);
      outcomes.add(`${code ?? "replied"}, ${ran.has(id) ? "run" : "not run"}`);
    }
  });
  await expect.poll(() => ran.size).toBeGreaterThan(50);
  await callee.leave();
  hasLeft = true;
  await Promise.all(lanes);
  return [...outcomes].sort();
}

describe.each([...fullOnly(["0.3.0", thirdRelease]), ["0.4.0", fourthRelease]])("beside %s", (_, release) => {
  it.each([
    ["old", "new"],
    ["new", "old"],
  ] as const)(
    "a connection that the %s member opens serves both, also across a key rotation",
    async (first, second) => {
      const a = await start(release, first);
      const b = await start(release, second, a);
      const large = Buffer.alloc(4 * 1024 * 1024, "abc");
      const exchange = async () => {
        for (const [from, to] of [
          [a, b],
          [b, a],
        ] as const) {
          const value = { at: new Date(0), text: "\0", bytes: Buffer.of(1) };
          expect(await from.request(to.name, "echo", value)).toEqual({ ...value, at: value.at.toJSON() });
          expect(await from.request(to.name, "echo", { toJSON: () => "\0" })).toBe("\0");
          expect(large.equals(await from.request<Buffer>(to.name, "echo", large))).toBe(true);
        }
      };
      await exchange();
      await a.keys.install(nextKey);
      await a.keys.use(nextKey);
      expect((await a.keys.remove(key)).ok).toBe(true);
      await exchange();
      expect([a, b].map(connectionDrops)).toEqual([[], []]);
    },
  );

  it("the leave of an old member loses no request of a new one", async () => {
    const caller = await start(release, "new");
    expect(await outcomesOfLeave(caller, await start(release, "old", caller))).toEqual([
      "MEMBER_GONE, not run",
      "replied, run",
    ]);
  });
});

if (isFullTier)
  it("a new member that leaves sends an old one only messages that it knows", async () => {
    const caller = await start(thirdRelease, "old");
    const outcomes = await outcomesOfLeave(caller, await start(thirdRelease, "new", caller));
    // 0.3.0 stops reading when it learns of the leave.
    expect(outcomes.filter((one) => !one.startsWith("REPLY_LOST"))).toEqual(["MEMBER_GONE, not run", "replied, run"]);
    expect(connectionDrops(caller)).toEqual([]);
  });

if (isFullTier)
  it("a member of 0.3.0 gets a request without its headers", async () => {
    const old = await start(thirdRelease, "old");
    const present = await start(thirdRelease, "new", old);
    expect(await present.request("old", "echo", 1, { headers: { traceparent: "00" } })).toBe(1);
    expect(connectionDrops(old)).toEqual([]);
  });

it("the leave of a new member loses no request of a member of 0.4.0", async () => {
  const caller = await start(fourthRelease, "old");
  const outcomes = await outcomesOfLeave(caller, await start(fourthRelease, "new", caller));
  expect(outcomes).toEqual(["MEMBER_GONE, not run", "replied, run"]);
  expect(connectionDrops(caller)).toEqual([]);
});

it("headers reach a member of 0.4.0, and arrive from it", async () => {
  const old = await start(fourthRelease, "old");
  const present = await start(fourthRelease, "new", old);
  for (const node of [old, present]) node.handle("trace", (_, { headers }) => headers?.traceparent);
  expect(await present.request("old", "trace", 1, { headers: { traceparent: "00" } })).toBe("00");
  expect(await old.request("new", "trace", 1, { headers: { traceparent: "01" } })).toBe("01");
});
