/**
 * Shared keys after a partition that has outlasted the tombstones, beside members that have a watermark. The state machines from the
 * releases' builds run with the current one on a simulated network, in virtual time.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { recordRevision } from "../../packages/features/src/state/protocol/codec/messages.ts";
import { ReplicatedState } from "../../packages/features/src/state/protocol/replicated-state.ts";
import { bytes, endpointOf, Net, nameOf, wallStartMs } from "../../packages/features/src/state/protocol/testing/net.ts";
import { fourthRelease, released, seventhRelease } from "../../scripts/released.mjs";
import { fullOnly } from "../../tests/tiers.ts";

const GRACE_MS = 120_000;
/** Nodes 0 and 1 form the branch, which has the later deletion and so the higher watermark. The others form the main side. */
const sideOf = (node: number) => Number(node < 2);
const keysOf = (node: ReplicatedState) => new Set(node.sharedEntries().map(({ key }) => key));
const numbered = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}/${i}`);

/** Each side writes `count` keys, and then deletes one key that both hold. The partition lasts until the tombstones are dropped. */
function partition(net: Net, count: number): void {
  for (const key of ["kept", "deleted/main", "deleted/branch"]) net.nodes[0]!.setShared(key, bytes("v"), net.now);
  net.run(10_000);
  net.split(sideOf);
  for (const [side, node] of Object.entries({ main: net.nodes[2]!, branch: net.nodes[0]! })) {
    for (const key of numbered(side, count)) node.setShared(key, new Uint8Array(100), net.now);
    expect(node.deleteShared(`deleted/${side}`, net.now)).toBe(true);
    net.run(5000);
  }
  net.run(GRACE_MS + 20_000);
  for (const node of net.nodes) expect(node.inspect().sharedTombstones).toBe(0);
  net.heal();
}

/** In a quiet pool, no key changes, and each packet opens a round that finds no difference. */
function expectQuiet(net: Net): void {
  const activity = () => ({
    streams: net.streams,
    events: net.events.flat().length,
    otherPackets: net.nodes.map(({ counters }) => counters.packetsReceived - counters.idleRounds),
  });
  const before = activity();
  net.run(GRACE_MS);
  expect(activity()).toEqual(before);
  expect(net.isEqual()).toBe(true);
}

describe.each([
  { version: "0.4.0", commit: fourthRelease, revision: 4 },
  ...fullOnly({ version: "0.7.0", commit: seventhRelease, revision: 8 }),
])("beside $version", ({ commit, revision }) => {
  let OlderState: typeof ReplicatedState;
  beforeAll(async () => {
    const path = join(await released(commit), "packages/features/dist/state/protocol/replicated-state.js");
    OlderState = createRequire(path)(path).ReplicatedState;
  });

  function mixedNet(older: readonly number[], noStreams = false): Net {
    const net = new Net({
      nodes: 5,
      tickMs: 50,
      noStreams,
      config: { tombstoneGraceMs: GRACE_MS },
      classOf: (i) => (older.includes(i) ? OlderState : ReplicatedState),
    });
    for (const node of net.nodes)
      for (const i of older) node.updatePeer({ name: nameOf(i), endpoint: endpointOf(i), alive: true, revision }, 0);
    return net;
  }

  describe.each([
    { count: 20, noStreams: true },
    { count: 300, noStreams: false },
  ])("with $count new keys on each side", ({ count, noStreams }) => {
    // `unrecorded`: the deletions that only older members have seen.
    test.each([
      { older: [0], unrecorded: [] },
      { older: [2], unrecorded: [] },
      { older: [0, 1], unrecorded: ["deleted/branch"] },
      { older: [2, 3, 4], unrecorded: ["deleted/main"] },
    ])("and the older nodes $older, the pool keeps these keys and falls quiet", ({ older, unrecorded }) => {
      const net = mixedNet(older, noStreams);
      partition(net, count);
      for (const i of older) expect(net.nodes[i]!.inspect()).not.toHaveProperty("sharedGc.ms", 0);
      net.run(30_000);
      const returned = revision < recordRevision ? unrecorded : [];
      const expected = new Set(["kept", ...numbered("main", count), ...numbered("branch", count), ...returned]);
      for (const node of net.nodes) expect(keysOf(node)).toEqual(expected);
      net.run(90_000);
      expectQuiet(net);
    });
  });

  // The older node of the main side can delete the keys that the older node of the branch lacks.
  test("with an older node on each side, the pool agrees and falls quiet", () => {
    const net = mixedNet([0, 2]);
    partition(net, 20);
    net.run(120_000);
    expectQuiet(net);
    const certain = [...keysOf(net.nodes[0]!)].filter((key) => !key.startsWith("main/"));
    expect(new Set(certain)).toEqual(new Set(["kept", ...numbered("branch", 20)]));
  });

  test("a joiner's late answer deletes no key of an older node that has restarted without its watermark", () => {
    const net = mixedNet([0, 1]);
    partition(net, 3);
    const old = net.nodes[0]!;
    old.handleTimeout(net.now + 2000);
    const joiner = net.boot(5, wallStartMs);
    joiner.handlePacket(endpointOf(0), old.pollPacket()!.bytes, net.now);
    const restarted = net.boot(0, wallStartMs + 1);
    restarted.restoreShared(old.saveShared(), net.now);
    restarted.handlePacket(endpointOf(5), joiner.pollPacket()!.bytes, net.now);
    expect(keysOf(restarted)).toEqual(keysOf(old));
  });

  test("a leaving node hands an older node the keys below that node's watermark", () => {
    const net = mixedNet([0, 1]);
    partition(net, 300);
    net.split((i) => Number(i === 0 || i === 2));
    const leaver = net.nodes[2]!;
    leaver.beginLeaving();
    leaver.handOff(endpointOf(0), net.now);
    net.until(() => {
      leaver.askHandoff();
      return leaver.isHandedOff;
    }, 5000);
    expect([...keysOf(net.nodes[0]!)]).toEqual(expect.arrayContaining(numbered("main", 300)));
  });
});
