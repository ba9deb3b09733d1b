/** What the settings and calls of a complete machine cause at the others. Requests are in `stream-requests.test.ts`. */
import { lanConfig, type StreamMessage } from "@hearsay/core";
import type { ExtendedOptions, ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import { afterEach, beforeEach, expect, test } from "vitest";
import { capabilityTag } from "../../packages/mesh/src/peers/capabilities.ts";
import type { ExtendedSerf } from "../facade.ts";
import { endpointOf, Network } from "../machine-network.ts";

const value = Uint8Array.of(1, 2);
const signer = {
  publicKey: "k".repeat(43),
  start: 1,
  sign: () => new Uint8Array(64),
  verify: () => true,
  hash: (bytes: Uint8Array) => bytes,
  randomBytes: (length: number) => new Uint8Array(length),
};
const identity = { signer, mode: "observe", label: "" } as const;

let network: Network;
beforeEach(() => {
  network = new Network();
});

/** No machine takes what another one sends for malformed. */
afterEach(() => {
  for (const { swim } of network.machines) expect(swim.counters.drops).not.toHaveProperty("extension-malformed");
});

const gossipless = { config: { ...lanConfig, gossipIntervalMs: 0 } };

test.each<[string, Partial<ExtensionSettings>, string, Partial<ExtendedOptions>?]>([
  ["nothing special", {}, "scaqkhtm"],
  ["phi accrual as detector", { detector: "phi" }, "scakhtm"],
  ["phi accrual", { usesPhi: true }, "scakhtm"],
  ["the cut detector", { detector: "cut" }, "scaqkhtom"],
  ["no search for ended processes", { crashGraceMs: 0 }, "scaqhtm"],
  ["no tree", { usesTree: false }, "scaqkhm"],
  ["no gossip", {}, "scaqkhm", gossipless],
  ["files and devices", { servesFiles: true, servesDevices: true }, "scaqkhtfvm"],
  ["levels", { hasLevels: true }, "scaqkhtlbgeum"],
  ["a key", { identity }, "scaqkhtipm"],
  ["an authority", { identity: { ...identity, trust: { authority: "a" } } }, "scaqkhtirpm"],
])("a member with %s says so", (_, settings, letters, more) => {
  const { tags } = network.add(settings, {}, more).serf.local();
  expect([tags[capabilityTag], tags.hk]).toEqual([`11${letters}`, settings.identity && signer.publicKey]);
});

test("what is announced already is not announced again", () => {
  const machine = network.add({ hasLevels: true });
  const changes: ((now: number) => void)[] = [
    (now) => machine.usePhi(now),
    (now) => machine.serveFiles(now),
    (now) => machine.setCanBridge(false, now),
  ];
  for (const change of changes) {
    const incarnations = [0, 1, 2].map((i) => {
      if (i > 0) change(network.now);
      network.settle();
      return machine.swim.local().incarnation;
    });
    expect([incarnations[1]! > incarnations[0]!, incarnations[2]], String(change)).toEqual([true, incarnations[1]]);
  }
});

test("events go through the tree between its members, and by gossip to all others", () => {
  const bytesOf = (usesTree: boolean) => {
    network = new Network();
    const [a] = [network.add({ usesTree }), network.add({}), network.add(undefined)];
    network.run(3000);
    const before = a.traffic!.bytesSent;
    a.userEvent("deploy", new Uint8Array(300), false, network.now);
    network.run(1000);
    const arrived = [1, 2].map((n) => network.events[n]!.filter(({ type }) => type === "user-event").length);
    expect(arrived).toEqual([1, 1]);
    return a.traffic!.bytesSent - before > 300;
  };
  expect([bytesOf(true), bytesOf(false)]).toEqual([true, false]);
});

test("the largest message of an extension fits a packet", () => {
  const [a] = [network.add({ hasLevels: true }), network.add({ hasLevels: true })];
  const message = new Uint8Array(a.maxExtensionBytes).fill(0xf0);
  expect(message.length).toBeGreaterThan(1200);
  a.sendToMembers(["n1"], message, network.now);
  network.settle();
  expect(network.last(1, "levels-message")?.payload).toEqual(message);
});

test("aggregates and phi accrual work between two members", () => {
  const [a, b] = [network.add({}), network.add({})];
  for (const [machine, load] of [
    [a, 1],
    [b, 3],
  ] as const)
    machine.openAggregate("load", () => load, network.now, { roundMs: 100 });
  expect(a.phi("n1", network.now)).toBeUndefined();
  a.usePhi(network.now);
  network.run(12_000);
  expect(a.estimate("load", network.now)).toMatchObject({ mean: expect.closeTo(2, 3), count: expect.closeTo(2, 3) });
  expect([a.aggregates(), a.phi("n1", network.now)?.suspected]).toEqual([["load"], false]);
  expect([a.closeAggregate("load"), a.closeAggregate("load"), a.aggregates()]).toEqual([true, false, []]);
});

test("keys and counts that were written right before a leave are at another member", () => {
  const [a, b] = [network.add({}), network.add({})];
  b.setShared("k", value, network.now);
  b.addTo("jobs", 3, network.now);
  b.leave(network.now);
  const since = network.now;
  while (!network.last(1, "left-pool")) network.run(100);
  // The handover does not wait for its time limit.
  expect(network.now - since).toBeLessThan(3000);
  expect([a.state.getShared("k")?.value, a.counterInstances.value("jobs")]).toEqual([value, 3n]);
  const sent = b.traffic!.packetsSent;
  network.run(10_000);
  expect(b.traffic!.packetsSent).toBe(sent);
});

test("a node that leaves before all its events were sent says so", () => {
  const [a] = [network.add(undefined), network.add(undefined)];
  a.userEvent("e", value, false, network.now);
  expect(a.hasUnsentUserEvents).toBe(true);
  a.leave(network.now);
  // Its driver sends no packet.
  const types: string[] = [];
  for (let ms = 0; ms < 30_000; ms += 100) {
    a.handleTimeout(network.now + ms);
    for (let event = a.pollEvent(); event; event = a.pollEvent()) types.push(event.type);
  }
  expect(types.filter((type) => /unsent|left-pool/.test(type))).toEqual(["events-unsent", "left-pool"]);
});

/** The stream by which the first machine watches the second one. */
function watchOf(): number {
  network.run(3000);
  const stream = network.streams.find(({ kind, to }) => kind === "watch" && to.address === endpointOf(1).address)!;
  expect(stream).toEqual({ id: stream.id, kind: "watch", to: endpointOf(1), timeoutMs: 3000, reply: true });
  return stream.id;
}

test("a member that announces its stop is stopping until it says that it is alive", () => {
  const [a, b] = [network.add({}), network.add({})];
  const id = watchOf();
  const notice = b.stopNotice(network.now, endpointOf(0))!;
  a.handleStreamReply(id, a.codec.streamReader(false).push(notice) as StreamMessage, network.now);
  expect([network.last(0, "member-stopping"), a.isStopping("n1")]).toEqual([undefined, true]);
  network.settle();
  expect(network.last(0, "member-stopping")).toEqual({ type: "member-stopping", name: "n1" });
  // It learns of its stop by the next stream.
  network.run(5000);
  expect([a.isStopping("n1"), a.serf.member("n1")?.status]).toEqual([false, "alive"]);
});

test.each([
  ["250 ms", {}, {}, 250],
  ["the time that is set", { crashGraceMs: 1000 }, {}, 1000],
  ["50 ms in fast networks", { crashGraceMs: 10 }, { probeTimeoutMs: 100 }, 50],
  ["the time for an answer in slow networks", { crashGraceMs: 100 }, { probeTimeoutMs: 3000 }, 300],
])("a member that refuses connections and answers no ping is dead after %s", (_, settings, config, ms) => {
  const [a] = [network.add(settings, {}, { config: { ...lanConfig, ...config } }), network.add({})];
  const id = watchOf();
  network.cutOff.add(1);
  a.handleStreamEnd(id, "refused", network.now);
  const statusAfter = (time: number) => {
    network.run(time);
    return a.serf.member("n1")?.status;
  };
  expect([statusAfter(ms - 20), statusAfter(60)]).toEqual(["alive", "failed"]);
});

test.each([
  { way: "one pull", gossipNodes: 3, replies: [true] },
  { way: "request and push without gossip", gossipNodes: 0, replies: [true, true] },
])("large values go by $way, and a request for a file ends once", ({ gossipNodes, replies }) => {
  const [a, b] = [network.add({ state: { gossipNodes } }), network.add({ servesFiles: true })];
  const before = network.streams.length;
  a.setShared("large", new Uint8Array(20_000), network.now);
  network.run(10_000);
  expect(b.state.getShared("large")?.value).toHaveLength(20_000);
  const exchange = network.streams
    .slice(before)
    .filter(({ timeoutMs, kind }) => kind === "user" && timeoutMs === 10_000);
  expect(exchange.map(({ reply }) => reply)).toEqual(replies);
  const id = a.requestFile("n1", Uint8Array.of(0xf1), 3000, network.now)!;
  network.cutOff.add(1);
  network.settle();
  for (let i = 0; i < 2; i++) a.handleStreamEnd(id, "timeout", network.now);
  network.settle();
  expect(network.events[0]!.filter(({ type }) => type === "file-reply")).toHaveLength(1);
  expect(a.streamPayload(id, network.now)).toBeUndefined();
});

test("a member without signed claims has no keys to show or to release", () => {
  const machine: ExtendedSerf = network.add({});
  expect([machine.identity(), machine.revocations(), machine.releaseName("x", 0), machine.revokeKey(value, 0)]).toEqual(
    [undefined, [], undefined, undefined],
  );
  expect(machine.hasProven({ name: "n0", incarnation: 1 })).toBe(false);
});

test("with the cut detector, a member whose program is not healthy is removed, and returns when it is", () => {
  const [a, , , , e] = Array.from({ length: 5 }, () => network.add({ detector: "cut" })) as ExtendedSerf[];
  e!.setHealthy(false);
  network.run(20_000);
  expect(a!.serf.member("n4")?.status).toBe("failed");
  e!.setHealthy(true);
  network.run(10_000);
  expect(a!.serf.member("n4")?.status).toBe("alive");
});

test("counts that this node has no place for are shown by their reason", () => {
  const [a, b] = [network.add({}), network.add({ counters: { maxNames: 1 } })];
  for (const name of ["jobs", "errors"]) a.addTo(name, 1, network.now);
  network.run(3000);
  expect(Object.keys(b.extensionDrops())).toEqual(["counters: full"]);
});

test("malformed messages of each kind are counted", () => {
  const [a, b] = [network.add({ detector: "cut", identity }), network.add({ detector: "cut", identity })];
  const types = { clock: 0xea, crash: 0xeb, claim: 0xed, cut: 0xee, tree: 0xef };
  for (const [i, type] of Object.values(types).entries()) {
    a.sendToMembers(["n1"], Uint8Array.of(type, 2, 0), network.now);
    network.settle();
    expect(b.swim.counters.drops["extension-malformed"], Object.keys(types)[i]).toBe(i + 1);
  }
  network = new Network();
});

test("a join by an address without a member fails", () => {
  const machine = network.add({});
  const id = machine.join(endpointOf(99), network.now);
  network.run(1000);
  expect(network.last(0, "join-result")).toMatchObject({ id, error: expect.any(String) });
});
