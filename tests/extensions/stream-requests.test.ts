/** Requests of complete machines to each other, whose packets and streams arrive at once. Pools are in `tests/extensions/mixed-pool.slow.test.ts`. */
import { counterMessageType } from "@hearsay/core";
import { beforeEach, expect, test } from "vitest";
import { Sealer } from "../../packages/mesh/src/model/envelope.ts";
import { capabilityTag, fits } from "../../packages/mesh/src/peers/capabilities.ts";
import type { ExtendedSerf } from "../facade.ts";
import { endpointOf, Network } from "../machine-network.ts";

const [question, answer, bulk] = [Uint8Array.of(0xf1, 1), Uint8Array.of(0xf1, 2), Uint8Array.of(3, 4)];
const nothing = new Uint8Array(0);

let network: Network;
beforeEach(() => {
  network = new Network();
});

const lettersOf = (machine: ExtendedSerf) => machine.serf.local().tags[capabilityTag] ?? "";

test("a part of a file is requested only from members that send some, and the reply has all of its bytes", () => {
  const [a, b] = [network.add({}), network.add({})];
  const ask = () => a.requestFile("n1", question, 3000, network.now);
  expect([ask(), a.fileServers()]).toEqual([undefined, []]);
  for (let i = 0; i < 2; i++) b.serveFiles(network.now);
  network.run(1000);
  expect([a.fileServers(), lettersOf(b).includes("f")]).toEqual([["n1"], true]);
  expect(network.events[0]!.filter(({ type }) => type === "member-update")).toHaveLength(1);
  const id = ask();
  network.settle();
  expect(network.streams.at(-1)).toEqual({ id, kind: "user", to: endpointOf(1), timeoutMs: 3000, reply: true });
  const request = network.last(1, "file-request")!;
  expect(request).toMatchObject({ from: "n0", body: question });
  const ended: number[] = [];
  b.answerFile(request.id, answer, bulk, () => ended.push(1), network.now);
  network.settle();
  expect(network.last(0, "file-reply")).toEqual({ type: "file-reply", id, body: Uint8Array.of(...answer, ...bulk) });
  expect(a.streamPayload(id!, network.now)).toBeUndefined();
  // The stream has ended.
  b.answerFile(request.id, answer, bulk, () => ended.push(2), network.now);
  expect(ended).toEqual([1, 2]);
  const next = ask();
  network.settle();
  b.answerFile(network.last(1, "file-request")!.id, undefined, nothing, () => {}, network.now);
  network.settle();
  expect(network.last(0, "file-reply")).toEqual({ type: "file-reply", id: next, body: undefined });
  expect(a.requestFile("unknown", question, 3000, network.now)).toBeUndefined();
});

test("messages and requests of levels reach members that have levels", () => {
  const [a, b] = [network.add({ hasLevels: true }), network.add({ hasLevels: true })];
  network.add({});
  const message = Uint8Array.of(0xf0, 1);
  a.sendToMembers(["n1", "n2", "unknown"], message, network.now);
  network.settle();
  expect(network.last(1, "levels-message")).toEqual({ type: "levels-message", from: "n0", payload: message });
  expect(network.last(2, "levels-message")).toBeUndefined();
  expect(network.machines[2]!.swim.counters.drops).toEqual({ "extension-unknown-type": 1 });
  const id = a.requestLevels("n1", message, 3000, network.now);
  network.settle();
  const request = network.last(1, "levels-request")!;
  expect(request).toMatchObject({ from: "n0", body: message });
  b.answerLevels(request.id, Uint8Array.of(0xf0, 2), network.now);
  network.settle();
  expect(network.last(0, "levels-reply")).toEqual({ type: "levels-reply", id, body: Uint8Array.of(0xf0, 2) });
  const other = a.requestLevels("n2", message, 3000, network.now);
  network.settle();
  expect(network.last(0, "levels-reply")).toEqual({ type: "levels-reply", id: other, body: undefined });
  expect(a.requestLevels("unknown", message, 3000, network.now)).toBeUndefined();
});

test("devices are answered if that is on, and their malformed messages count", () => {
  const [a, b] = [network.add({ servesDevices: true }), network.add({})];
  const message = { type: 8, payload: Uint8Array.of(0xf2, 1) } as const;
  const device = { address: "10.0.0.99", port: 1 };
  const { later } = a.handleStreamRequest(device, message, network.now);
  network.settle();
  expect(network.last(0, "device-request")).toEqual({
    type: "device-request",
    id: later,
    from: device,
    body: message.payload,
  });
  a.refuseDevice(later!, device, network.now);
  expect([a.pollStreamAnswer(), a.swim.counters.drops]).toMatchObject([
    { id: later, bytes: undefined },
    { "extension-malformed": 1 },
  ]);
  expect(b.handleStreamRequest(device, message, network.now).later).toBeUndefined();
  network.settle();
  expect(network.last(1, "device-request")).toBeUndefined();
});

test("a member announces what it begins or ceases to do", () => {
  const machine = network.add({ hasLevels: true }, { zone: "eu" });
  const after = (change: () => void) => {
    change();
    return lettersOf(machine);
  };
  const { now } = network;
  expect(lettersOf(machine)).toBe("11scaqkhztlbgeum");
  expect(after(() => machine.setCanBridge(false, now))).toBe("11scaqkhztlgeum");
  expect(after(() => machine.setCanBridge(true, now))).toBe("11scaqkhztlbgeum");
  expect(after(() => machine.usePhi(now))).toBe("11scakhztlbgeum");
  expect(after(() => machine.setTags({}, now))).toBe("11scakhtlbgeum");
  expect(machine.serf.local().tags.zone).toBeUndefined();
});

test("tags that are too long change nothing", () => {
  const machine = network.add({}, { zone: "eu" });
  network.add({}, { zone: "us" });
  expect(machine.isInZone("n1")).toBe(false);
  expect(() => machine.setTags({ zone: "us", x: "x".repeat(600) }, network.now)).toThrow();
  expect(machine.isInZone("n1")).toBe(false);
  machine.setTags({ zone: "us" }, network.now);
  expect(machine.isInZone("n1")).toBe(true);
});

test("a node can change its zone while it knows no other member with extensions", () => {
  const machine = network.add({}, { zone: "eu" });
  network.add(undefined, { zone: "us" });
  machine.setTags({ zone: "us" }, network.now);
  network.run(1000);
  expect(machine.isInZone("n1")).toBe(true);
  network.machines[1]!.setTags({ zone: "asia" }, network.now);
  network.run(1000);
  expect(machine.isInZone("n1")).toBe(false);
});

test("a node that has left hands nothing out any more", () => {
  const [a, b] = [network.add({}), network.add({ servesFiles: true, servesDevices: true })];
  const { incarnation } = b.swim.local();
  expect([b.stopNotice(0, endpointOf(0)), b.swim.local().incarnation]).toEqual([expect.any(Uint8Array), incarnation]);
  b.leave(network.now);
  network.run(8000);
  expect(network.last(1, "left-pool")).toBeDefined();
  expect([a.requestFile("n1", question, 3000, network.now), a.fileServers()]).toEqual([undefined, []]);
  const message = { type: 8, payload: Uint8Array.of(0xf2, 1) } as const;
  expect(b.handleStreamRequest(endpointOf(9), message, network.now).later).toBeUndefined();
  expect(b.stopNotice(0, endpointOf(0))).toBeUndefined();
});

test("a plain Serf node has none of the extensions", () => {
  const plain = network.add(undefined);
  const commands: ((machine: ExtendedSerf) => unknown)[] = [
    (machine) => machine.setState("k", nothing, 0),
    (machine) => machine.deleteShared("k", 0),
    (machine) => machine.addTo("n", 1, 0),
    (machine) => machine.openAggregate("n", () => 1, 0),
    (machine) => machine.publish("x", nothing, 0),
    (machine) => machine.usePhi(0),
    (machine) => machine.serveFiles(0),
    (machine) => machine.state,
    (machine) => machine.counters,
  ];
  for (const command of commands) expect(() => command(plain), String(command)).toThrow(RangeError);
  expect([plain.isExtended, plain.livingWith("s"), plain.extensionDrops(), plain.traffic, plain.identity()]).toEqual([
    false,
    [],
    {},
    undefined,
    undefined,
  ]);
  expect([plain.phi("n0", 0), plain.isStopping("n0"), plain.isDamped("n0"), plain.revocations()]).toEqual([
    undefined,
    false,
    false,
    [],
  ]);
  expect(plain.serf.local().tags).toEqual({});
});

test("a node that leaves with data says whether another member could have taken them", () => {
  const alone = network.add({});
  alone.setShared("k", answer, network.now);
  alone.leave(network.now);
  network.run(8000);
  expect(network.last(0, "not-handed-off")).toEqual({ type: "not-handed-off", hadPeer: false });
  network = new Network();
  for (const machine of [network.add({}), network.add({})]) machine.setShared(machine.name, answer, network.now);
  network.machines[1]!.leave(network.now);
  network.run(8000);
  expect([network.last(1, "left-pool")?.type, network.last(1, "not-handed-off")]).toEqual(["left-pool", undefined]);
});

test("claims without a proof are reported once a minute for each member", () => {
  const signer = {
    publicKey: "k".repeat(43),
    start: 1,
    sign: () => new Uint8Array(64),
    verify: () => true,
    hash: (bytes: Uint8Array) => bytes,
    randomBytes: (length: number) => new Uint8Array(length),
  };
  network.add({ identity: { signer, mode: "observe", label: "" } });
  const plain = network.add(undefined);
  const reports = () => network.events[0]!.filter(({ type }) => type === "claim-unproven");
  expect(reports()).toEqual([{ type: "claim-unproven", name: "n1", reason: "no-key" }]);
  const changeTags = (count: number) => {
    for (let i = 0; i < count; i++) {
      plain.setTags({ i: `${network.now}` }, network.now);
      network.run(5000);
    }
  };
  changeTags(11);
  expect(reports()).toHaveLength(1);
  changeTags(3);
  expect(reports()).toHaveLength(2);
});

test("requests of strangers get no answer, and drops of the extensions are counted by machine", () => {
  const [a, b] = [network.add({}), network.add({ servesFiles: true })];
  const request = (name: string) => ({ type: 8, payload: new Sealer(name).seal(question) }) as const;
  expect(b.handleStreamRequest(endpointOf(0), request("n0"), network.now).later).toBeDefined();
  expect(b.handleStreamRequest(endpointOf(0), request("stranger"), network.now).later).toBeUndefined();
  a.sendToMembers(["n1"], Uint8Array.of(counterMessageType, 0xff, 0xff), network.now);
  network.settle();
  expect([b.swim.counters.drops, b.extensionDrops()]).toEqual([
    { "extension-stranger": 1 },
    { "counters: malformed": 1 },
  ]);
});

test("a member that learns its zone goes on without one if its tags have no space for the name", () => {
  const tagsWith = (zone: string, length: number) => ({ zone, x: "x".repeat(length), [capabilityTag]: "11scaqkhtm" });
  const length = Array.from({ length: 512 }, (_, i) => i).findLast((i) => fits(tagsWith("auto", i)))!;
  expect(fits(tagsWith("auto-n0", length))).toBe(false);
  const zonesAfter = (more: object) => {
    network = new Network();
    const machines = [network.add({}, { zone: "auto", ...more }), network.add({}, { zone: "auto", ...more })];
    network.run(50_000);
    return machines.map((machine) => machine.serf.local().tags.zone?.slice(0, 6));
  };
  expect([zonesAfter({ x: "x".repeat(length) }), zonesAfter({})]).toEqual([
    ["auto", "auto"],
    ["auto-n", "auto-n"],
  ]);
});

test("replicated data follow the wall clock, and a member is alive while its program is healthy", () => {
  const [a, b] = [network.add({}), network.add({})];
  a.setWallClock(2e12, network.now);
  expect([a.state.wallAt(network.now), a.state.wallAt(network.now + 500)]).toEqual([2e12, 2e12 + 500]);
  b.setHealthy(false);
  network.run(30_000);
  expect(a.serf.member("n1")?.status).toBe("failed");
  b.setHealthy(true);
  network.run(5000);
  expect(a.serf.member("n1")?.status).toBe("alive");
});

test("work that a caller waits for is postponed by 50 ms at most, so that the nodes of a process can share wake-ups", () => {
  const [machine] = [network.add({}), network.add({})];
  machine.openAggregate("load", () => 1, network.now, { roundMs: 100 });
  let longest = 0;
  for (let i = 0; i < 50; i++) {
    network.run(20);
    const [next, latest] = [machine.nextDeadline(), machine.latestDeadline()];
    expect([latest >= next, machine.latestDeadlineAlone() >= next]).toEqual([true, true]);
    longest = Math.max(longest, latest - network.now);
  }
  // A round follows after 110 ms at most.
  expect([longest > 110, longest <= 110 + 50]).toEqual([true, true]);
});
