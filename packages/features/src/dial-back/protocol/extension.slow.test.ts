/** Dial-backs in a simulated pool with firewalls. Each node has a host of its own, unless a test gives it an address. */
import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { Extension } from "@hearsay/mesh/model/extension";
import type { SerfOptions } from "@hearsay/serf";
import { PoolOfSerfs } from "@hearsay/sim/pools/serf-pool";
import fc from "fast-check";
import { expect, test } from "vitest";
import { DialBack, type DialBackEvent } from "./extension.ts";
import { decode, encode, Kind } from "./messages.ts";

const plain: Extension = { letters: () => "sca" };
type Node = Pool["nodes"][number];

class Pool extends PoolOfSerfs<ExtendedSerf, { type: string }> {
  /** The verdict of each node whenever it has changed. */
  readonly #verdicts = new Map<Node, string[]>();

  /** Nodes whose name begins with "plain" cannot dial back. All nodes join the first one. */
  constructor(members: readonly (string | Partial<SerfOptions>)[], seed = 1) {
    super({ seed });
    for (const one of members) this.add(typeof one === "string" ? { name: one } : one);
    this.world.onEvent = (node, event) => {
      if (event.type !== "dial-back") return;
      const { fault } = event as DialBackEvent;
      const verdict = fault ? `${fault.protocols}${fault.isCutOff ? " cut off" : ""}` : "fine";
      if (this.verdictsOf(node).at(-1) !== verdict) this.#verdicts.set(node, [...this.verdictsOf(node), verdict]);
    };
    for (const node of this.nodes.slice(1)) this.join(node, this.nodes[0]!);
  }

  protected make({ extensions: _, ...options }: SerfOptions) {
    return new ExtendedSerf(options, [
      () => plain,
      (scope) => (options.name.startsWith("plain") ? {} : new DialBack(scope)),
    ]);
  }

  verdictsOf(node: Node): string[] {
    return this.#verdicts.get(node) ?? [];
  }

  /** Blocks the traffic into a node, except from these nodes by UDP. */
  block(node: Node, protocols: string, ...allowed: Node[]): void {
    if (protocols.includes("TCP")) this.world.resetStreams(node, "into");
    if (protocols.includes("UDP"))
      this.world.network.filter = (from, to) => to !== node || allowed.some((one) => one === from);
  }

  unblock(): void {
    this.world.heal();
    this.world.network.filter = undefined;
  }
}

test.each([
  ["UDP", ["a", "b", "c"], "UDP"],
  ["TCP", ["a", "b", "c"], "TCP"],
  ["UDP and TCP", ["a", "b", "c"], "UDP,TCP cut off"],
  ["UDP and TCP", ["a", "b"], "UDP,TCP cut off"],
  // One witness is too few where a second member exists.
  ["UDP and TCP", ["a", "plain", "c"], "UDP,TCP"],
])("blocked %s in the pool %j is found within 30 s, and the fault ends with the block", (protocols, names, verdict) => {
  const pool = new Pool(names);
  const node = pool.nodes.at(-1)!;
  pool.block(node, protocols);
  pool.world.run(30_000);
  expect(pool.verdictsOf(node)).toEqual([verdict]);
  pool.unblock();
  pool.world.run(10_000);
  expect(pool.verdictsOf(node).at(-1)).toBe("fine");
});

test("the first member is checked too", () => {
  const pool = new Pool(["a", "b"]);
  pool.block(pool.nodes[0]!, "UDP");
  pool.world.run(30_000);
  expect(pool.nodes.map((node) => pool.verdictsOf(node))).toEqual([["UDP"], []]);
});

test("a node that a peer has reached before is not cut off by a later block", () => {
  const pool = new Pool(["a", "b", "c"]);
  pool.world.run(10_000);
  pool.block(pool.nodes[2]!, "UDP and TCP");
  pool.world.run(40_000);
  expect(pool.verdictsOf(pool.nodes[2]!)).toEqual(["UDP,TCP"]);
});

test("a worker on the same host does not hide a block", () => {
  const addr = Uint8Array.of(10, 0, 9, 9);
  const pool = new Pool(["a", ...[7946, 7947, 7948].map((port) => ({ name: `w${port}`, addr, port }))]);
  const [, first, ...siblings] = pool.nodes;
  pool.block(first!, "UDP", ...siblings);
  pool.world.run(60_000);
  expect(pool.verdictsOf(first!)).toEqual(["UDP"]);
});

test("members that cannot dial back get no request, and prove nothing", () => {
  const pool = new Pool(["plain-1", "plain-2", "c"]);
  pool.block(pool.nodes[2]!, "UDP and TCP");
  pool.world.run(60_000);
  expect(pool.verdictsOf(pool.nodes[2]!)).toEqual([]);
  for (const { machine } of pool.nodes)
    expect(machine.swim.counters.drops).not.toHaveProperty("extension-unknown-type");
});

test("a fault is forgotten when no peer is left to confirm it", () => {
  const pool = new Pool(["a", "b"]);
  pool.block(pool.nodes[1]!, "UDP and TCP");
  pool.world.run(30_000);
  pool.world.crash(pool.nodes[0]!);
  pool.world.run(70_000);
  expect(pool.verdictsOf(pool.nodes[1]!)).toEqual(["UDP,TCP cut off", "fine"]);
});

test("pauses of either side, and packet loss, are no fault", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const pool = new Pool(["a", "b"], seed);
    pool.world.run(1000);
    pool.world.network.setLinkLoss(pool.nodes[0]!, pool.nodes[1]!, 0.05);
    for (let round = 0; round < 10; round++) {
      pool.world.run((seed * 37 + round * 101) % 900);
      pool.world.stall(pool.nodes[(seed + round) % 2]!, 4500);
      pool.world.run(4500);
    }
    expect(
      pool.nodes.flatMap((node) => pool.verdictsOf(node)),
      `seed ${seed}`,
    ).toEqual([]);
  }
});

test("a dial-back that the news of a restart has aborted is no fault", () => {
  const pool = new Pool(["a", "b"]);
  // The first member learns of a restart right after each request that it has accepted.
  const { machine } = pool.nodes[0]!;
  const accept = machine.handleStreamRequest.bind(machine);
  let aborted = 0;
  machine.handleStreamRequest = (from, message, now) => {
    const reply = accept(from, message, now);
    if (reply.later !== undefined) aborted++;
    machine.run(now, () => machine.scope.endProcess("b"));
    return reply;
  };
  pool.world.run(30_000);
  expect(aborted).toBeGreaterThan(2);
  expect(pool.verdictsOf(pool.nodes[1]!)).toEqual([]);
});

test("a member makes one check at its start, in a pool of any size", () => {
  for (const size of [3, 30]) {
    const opened = (prefix: string) => {
      const pool = new Pool(Array.from({ length: size }, (_, i) => `${prefix}${i}`));
      const requests = pool.nodes.map(
        ({ machine }) => machine.scope as unknown as { streams: { nextAccepted: number } },
      );
      pool.world.run(120_000);
      return requests.reduce((sum, { streams }) => sum + streams.nextAccepted - 1, 0);
    };
    expect([opened("plain"), opened("new")]).toEqual([0, size]);
  }
});

test("messages are decoded as they were encoded, and no bytes make the decoder throw", () => {
  for (const address of ["10.0.0.1", "fd00::1"]) {
    const request = { kind: Kind.request, nonce: 2 ** 32 - 1, endpoint: { address, port: 7946 } };
    const bytes = encode(request);
    expect([decode(bytes), decode(bytes.subarray(0, -1)), decode(bytes.with(1, 3))]).toEqual([
      request,
      undefined,
      undefined,
    ]);
  }
  expect(decode(encode({ kind: Kind.tried, nonce: 7 }).subarray(0, 5))).toBeUndefined();
  fc.assert(fc.property(fc.uint8Array({ maxLength: 30 }), (bytes) => void decode(bytes)));
});
