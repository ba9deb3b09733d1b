/** A pool in which no member has written a key causes no traffic, but the first key still reaches every member. */
import { describe, expect, it, test } from "vitest";
import { bytes, endpointOf, Net, type NetOptions, nameOf, text, wallStartMs } from "./testing/net.ts";

/** Members without keys, some time after they joined. */
function resting(options: Partial<NetOptions> = {}): Net {
  const net = new Net({ nodes: 6, ...options });
  net.run(30_000);
  return net;
}

const haveAll = (net: Net, key: string) => () =>
  [...net.up].every((i) => text(net.nodes[i]!.getShared(key)?.value) === "v");

test("members without keys send nothing, also after their join, and set no timer", () => {
  const net = resting();
  expect(net.nodes.map((node) => node.nextDeadline())).toEqual(new Array(6).fill(Number.POSITIVE_INFINITY));
  net.run(600_000);
  expect(net.packets).toBe(0);
});

describe("the first key reaches every member", () => {
  it.each<[string, Partial<NetOptions>]>([
    ["by gossip", {}],
    ["by exchanges alone", { config: { gossipNodes: 0 } }],
    ["where half of all packets are lost", { loss: 0.5 }],
    ["where members only take in the exchanges that they open", { config: { gossipNodes: 0, mode: "pull" } }],
    ["where members only give in the exchanges that they open", { config: { gossipNodes: 0, mode: "push" } }],
  ])("%s", (_what, options) => {
    const net = resting(options);
    net.nodes[2]!.setShared("k", bytes("v"), net.now);
    net.until(haveAll(net, "k"), 30_000);
    net.nodes[4]!.set("own", bytes("v"), net.now);
    net.until(() => net.nodes.every((node) => text(node.getOf(nameOf(4), "own")) === "v"), 30_000);
  });

  it("across a partition, if one side began to write", () => {
    const net = resting();
    net.split((i) => (i < 3 ? 0 : 1));
    net.nodes[0]!.setShared("k", bytes("v"), net.now);
    net.run(60_000);
    expect(net.nodes.map((node) => text(node.getShared("k")?.value))).toEqual(["v", "v", "v", ...new Array(3)]);
    net.heal();
    net.until(haveAll(net, "k"), 15_000);
  });

  it("from a member that only receives in its own exchanges, to one that has nothing to request", () => {
    const net = new Net({ nodes: 1, config: { gossipNodes: 0 } });
    net.boot(1, 1, nameOf(1), { mode: "pull" });
    net.introduceAll();
    net.run(30_000);
    net.nodes[1]!.setShared("k", bytes("v"), net.now);
    net.until(haveAll(net, "k"), 10_000);
  });

  it("as well as a member that joins during the write, and one that joins later", () => {
    const net = resting({ nodes: 3 });
    net.boot(3, 1);
    net.introduce(3, 0);
    net.nodes[2]!.setShared("k", bytes("v"), net.now);
    net.run(500);
    net.introduceAll();
    net.until(haveAll(net, "k"), 5000);
    net.run(60_000);
    net.boot(4, 1);
    net.introduceAll();
    net.until(haveAll(net, "k"), 2000);
  });

  it("from a member that restored it", () => {
    const past = new Net({ nodes: 1 });
    past.nodes[0]!.setShared("k", bytes("v"), 0);
    const net = resting({ nodes: 3 });
    const again = net.boot(3, 1);
    again.restoreShared(past.nodes[0]!.saveShared(), net.now);
    net.run(30_000);
    net.introduceAll();
    net.until(haveAll(net, "k"), 10_000);
  });
});

test("members that have used heartbeats, but no keys, rest again when no member needs them", () => {
  const net = new Net({ nodes: 3, config: { heartbeatIntervalMs: 1000 }, tickMs: 100 });
  net.run(10_000);
  for (const node of net.nodes) node.setHeartbeatsNeeded(false, net.now);
  net.run(30_000);
  expect(net.nodes.map((node) => node.nextDeadline())).toEqual(new Array(3).fill(Number.POSITIVE_INFINITY));
});

test("traffic stops again when the members with keys are forgotten", () => {
  const net = resting({ nodes: 4, tickMs: 100 });
  net.nodes[0]!.set("k", bytes("v"), net.now);
  net.run(10_000);
  net.up.delete(0);
  for (const node of net.nodes.slice(1)) node.removePeer(nameOf(0));
  net.run(30_000);
  const { packets } = net;
  net.run(60_000);
  expect(net.packets).toBe(packets);
  expect(net.nodes.slice(1).map((node) => node.nextDeadline())).toEqual(new Array(3).fill(Number.POSITIVE_INFINITY));
});

/** Another process under the name of a member, without its keys. */
function restart(net: Net, i: number): void {
  net.boot(i, wallStartMs + net.now + 1);
  for (const j of net.up) {
    net.introduce(i, j);
    net.introduce(j, i);
  }
}

test.each(["push-pull", "push", "pull"] as const)("the keys of a restarted member disappear everywhere: %s", (mode) => {
  const net = new Net({ nodes: 12, config: { mode } });
  const keys = () => net.nodes.map((node) => text(node.getOf(nameOf(0), "a")));
  net.nodes[0]!.set("a", bytes("v"), net.now);
  net.until(() => keys().every((value) => value === "v"), 60_000);
  restart(net, 0);
  net.run(300_000);
  expect(keys()).toEqual(new Array(12).fill(undefined));
});

test("a deleted key does not return with a member that was away, even if all others have restarted", () => {
  const net = new Net({ nodes: 4, config: { tombstoneGraceMs: 60_000 } });
  net.run(10_000);
  net.nodes[0]!.setShared("k", bytes("v"), net.now);
  net.until(haveAll(net, "k"), 10_000);
  net.split((i) => (i === 3 ? 1 : 0));
  net.nodes[0]!.deleteShared("k", net.now);
  net.run(200_000);
  for (const i of [0, 1, 2]) {
    restart(net, i);
    net.run(30_000);
  }
  net.heal();
  net.run(60_000);
  expect(net.nodes.map((node) => text(node.getShared("k")?.value))).toEqual(new Array(4).fill(undefined));
});

test("a leaving member hands over writes that flow control holds back", () => {
  const net = new Net({ nodes: 2, config: { flow: {} } });
  net.run(5000);
  const [leaving, staying] = net.nodes as [(typeof net.nodes)[0], (typeof net.nodes)[0]];
  for (let i = 0; i < 500; i++) leaving.set(`k${i}`, bytes("v"), net.now);
  leaving.beginLeaving();
  leaving.handOff({ endpoint: endpointOf(1) }, net.now);
  net.until(() => {
    leaving.askHandoff();
    return leaving.isHandedOff;
  }, 10_000);
  expect(text(staying.getOf(nameOf(0), "k499"))).toBe("v");
});
