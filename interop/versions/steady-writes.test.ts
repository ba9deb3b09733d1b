/** Library nodes of a release and of this version converge while all of them write keys and add to a counter, and then fall quiet. */
import { randomBytes } from "node:crypto";
import { createNode, type HearsayNode } from "hearsay";
import { expect, onTestFinished, test, vi } from "vitest";
import { eighthRelease, fourthRelease, ninthRelease, releasedLibrary } from "../../scripts/released.mjs";
import { loopback } from "../../tests/loopback.ts";
import { fullOnly } from "../../tests/tiers.ts";
import { sleep, waitFor } from "../harness.ts";

/** Enough members that writes pass through members of both versions. */
const MEMBERS = 8;
const KEYS = 10;
/** The round of writes that all members must get while the writes go on. */
const AWAITED_ROUND = 2 * KEYS;
const PATIENCE_MS = 90_000;

/** Every fifth value exceeds a packet. */
async function write(node: HearsayNode, round: number): Promise<void> {
  const value = `${round} ${randomBytes(round % 5 === 0 ? 1500 : 50).toString("hex")}`;
  const key = `${node.name}/${round % KEYS}`;
  await Promise.all([node.state.set(key, value), node.shared.set(key, value), node.counter("writes").add()]);
}

/** Whether a node has each member's writes of this round, or later values of the same keys. */
function hasRound(node: HearsayNode, writers: readonly HearsayNode[], round: number): boolean {
  return writers.every(({ name }) => {
    const values = [node.state.of(name), node.shared].map((map) => map.get(`${name}/${round % KEYS}`));
    const hasKeys = values.every((value) => Number.parseInt(String(value), 10) >= round);
    return hasKeys && node.counter("writes").contribution(name) > round;
  });
}

/** In a quiet pool, the packets of the state hold only checksums, and streams are rare. */
async function expectQuiet(nodes: readonly HearsayNode[]): Promise<void> {
  const before = nodes.map((node) => node.stats());
  const growth = (field: "stateBytesSent" | "statePacketsSent" | "streamsSent") =>
    nodes.reduce((sum, node, i) => sum + node.stats()[field] - before[i]![field], 0);
  await waitFor(() => growth("statePacketsSent") >= 10 * MEMBERS, PATIENCE_MS);
  expect(growth("stateBytesSent") / growth("statePacketsSent")).toBeLessThan(40);
  expect(growth("streamsSent")).toBeLessThan(MEMBERS / 2);
}

test.each([["0.4.0", fourthRelease], ...fullOnly(["0.8.0", eighthRelease], ["0.9.0", ninthRelease])])(
  "a pool mixed with %s converges under steady writes, and then falls quiet",
  async (_, commit) => {
    const older = await releasedLibrary(commit);
    const nodes: HearsayNode[] = [];
    for (let i = 0; i < MEMBERS; i++) {
      const seeds = nodes.map(({ port }) => `${loopback}:${port}`);
      const node = await (i % 2 ? older.createNode : createNode)({ name: `n${i}`, bind: `${loopback}:0`, seeds });
      onTestFinished(() => node.close());
      nodes.push(node);
    }
    await Promise.all(nodes.map((node) => node.ready()));
    const lacking = (round: number) => nodes.filter((node) => !hasRound(node, nodes, round)).map(({ name }) => name);

    let rounds = 0;
    for (const end = Date.now() + PATIENCE_MS; lacking(AWAITED_ROUND).length > 0 && Date.now() < end; rounds++) {
      await Promise.all(nodes.map((node) => write(node, rounds)));
      await sleep(200);
    }
    expect(lacking(AWAITED_ROUND)).toEqual([]);

    for (let round = rounds - KEYS; round < rounds; round++)
      await vi.waitFor(() => expect(lacking(round)).toEqual([]), PATIENCE_MS);
    for (const node of nodes) expect(node.counter("writes").value()).toBe(BigInt(rounds * MEMBERS));
    await vi.waitFor(() => expectQuiet(nodes), PATIENCE_MS);
    for (const node of nodes) expect(Object.keys(node.stats().drops).join()).not.toMatch(/malformed|unknown-type/);
  },
);
