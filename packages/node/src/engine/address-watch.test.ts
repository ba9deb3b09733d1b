import type { Endpoint, MemberView } from "@hearsay/core";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { ConditionLog } from "../log/condition-log.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { AddressWatch } from "./address-watch.ts";

/** A host whose addresses and routes the test sets, and its node. */
class Machine {
  addresses: string[] = ["127.0.0.1"];
  /** The source address on the route to each peer. */
  routes: Record<string, string> = {};
  endpoint: Endpoint;
  peers: string[] = [];
  /** Of peers that are not alive. */
  states: Record<string, MemberView["state"]> = {};
  /** The addresses of this host that each peer reaches. A peer without an entry is silent. */
  reaches: Record<string, readonly string[]> = {};
  now = 0;
  /** Time that a listing of the interfaces takes. */
  listingMs = 0;
  readonly moves: string[] = [];
  readonly lines: ReturnType<typeof recordingLogger>["lines"];
  readonly watch: AddressWatch;

  constructor(bound: string, address: string, fixed = false) {
    this.endpoint = { address, port: 7946 };
    const { logger, lines } = recordingLogger();
    this.lines = lines;
    const machine = this;
    this.watch = new AddressWatch({
      bound,
      fixed,
      listening: () => this.addresses,
      swim: {
        name: "a",
        get endpoint() {
          return machine.endpoint;
        },
        members: () =>
          this.peers.map(
            (peer) =>
              ({
                name: peer,
                state: this.states[peer] ?? "alive",
                endpoint: { address: peer, port: 7946 },
              }) as MemberView,
          ),
      },
      move: (to) => {
        this.moves.push(to);
        this.endpoint = { address: to, port: 7946 };
      },
      reached: async ({ endpoint }, ...addresses) =>
        addresses.find((address) => this.reaches[endpoint.address]?.includes(address)),
      logger,
      conditions: new ConditionLog(logger, () => this.now),
      now: () => this.now,
      network: {
        has: (address) => {
          this.now += this.listingMs;
          return this.addresses.includes(address);
        },
        find: async () => this.addresses.find((each) => !each.startsWith("127.")) ?? "127.0.0.1",
        source: async (to) => this.routes[to],
      },
    });
    open.push(this.watch);
  }

  async after(ms: number): Promise<void> {
    this.now += ms;
    this.watch.tick();
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** The node accepts a member at this address. */
  async meet(address: string): Promise<void> {
    this.peers.push(address);
    this.watch.onMember({ name: address, endpoint: { address, port: 7946 } });
    await this.after(0);
  }

  get warnings(): string[] {
    return this.lines
      .filter(({ level }) => level === "warn")
      .map(({ fields }) => String((fields as { condition?: string }).condition));
  }
}

const open: AddressWatch[] = [];
afterEach(() => {
  for (const watch of open.splice(0)) watch.close();
});

test("a node that started before the network advertises the first address that appears", async () => {
  const machine = new Machine("0.0.0.0", "127.0.0.1");
  await machine.after(5000);
  expect(machine.moves).toEqual([]);
  machine.addresses.push("10.0.0.5");
  await machine.after(5000);
  expect(machine.moves).toEqual(["10.0.0.5"]);
  expect(machine.warnings).toEqual(["address-changed"]);
});

test("before a join, or when a member joins first, the node advertises the address on the route to the peer", async () => {
  const joining = new Machine("0.0.0.0", "127.0.0.1");
  joining.addresses.push("10.0.0.5", "192.168.0.5");
  joining.routes = { "192.168.0.9": "192.168.0.5" };
  await joining.watch.beforeJoin({ address: "127.0.0.1", port: 7000 });
  expect(joining.moves).toEqual([]);
  await joining.watch.beforeJoin({ address: "192.168.0.9", port: 7946 });
  expect(joining.moves).toEqual(["192.168.0.5"]);

  const joined = new Machine("::", "127.0.0.1");
  joined.routes = { "127.0.0.2": "127.0.0.1", "fe80::2": "fe80::1", "2001:db8::9": "2001:db8::5" };
  for (const peer of Object.keys(joined.routes)) await joined.meet(peer);
  expect(joined.moves).toEqual(["2001:db8::5"]);
});

/** A host that advertises its container bridge, and has routes to two peers on other networks. */
function besideBridge(fixed = false): Machine {
  const machine = new Machine("0.0.0.0", "172.17.0.1", fixed);
  machine.addresses.push("172.17.0.1", "203.0.113.1", "198.51.100.1");
  machine.routes = { "203.0.113.2": "203.0.113.1", "198.51.100.2": "198.51.100.1", "203.0.113.1": "203.0.113.1" };
  return machine;
}

test.each([
  ["reaches only the source of the route", { "203.0.113.2": ["203.0.113.1"] }, ["203.0.113.1"]],
  ["reaches both addresses", { "203.0.113.2": ["203.0.113.1", "172.17.0.1"] }, []],
  ["is silent", {}, []],
])("the address after a seed or a member that %s", async (_, reaches, moves) => {
  const [joining, first] = [besideBridge(), besideBridge()];
  joining.reaches = first.reaches = reaches;
  const seed = { address: "203.0.113.2", port: 7946 };
  expect(await joining.watch.beforeJoin(seed)).toBe(true);
  await joining.watch.askSeed(seed);
  await first.meet(seed.address);
  expect([joining.moves, first.moves, joining.warnings, first.warnings]).toEqual([moves, moves, [], []]);
});

test("an address that a member on another host has reached stays, and a worker on the same host proves nothing", async () => {
  const reaches = { "203.0.113.1": ["172.17.0.1"], "203.0.113.2": ["172.17.0.1"], "198.51.100.2": ["198.51.100.1"] };
  for (const [firstPeer, moves] of [
    ["203.0.113.2", []],
    ["203.0.113.1", ["198.51.100.1"]],
  ] as const) {
    const machine = besideBridge();
    machine.reaches = reaches;
    await machine.meet(firstPeer);
    await machine.meet("198.51.100.2");
    expect(machine.moves).toEqual(moves);
  }
});

test("a member that was silent when it appeared is asked again, unless the user has given the address", async () => {
  for (const fixed of [false, true]) {
    const machine = besideBridge(fixed);
    await machine.meet("203.0.113.2");
    machine.reaches = { "203.0.113.2": ["203.0.113.1"] };
    await machine.after(5000);
    expect(machine.moves).toEqual(fixed ? [] : ["203.0.113.1"]);
  }
});

test("when the host loses the address, the node advertises the one on the route to the members, once there is one", async () => {
  const machine = new Machine("0.0.0.0", "10.0.0.5");
  machine.peers = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
  // The host has an address of another network, which cannot reach the members.
  machine.addresses = ["127.0.0.1", "172.17.0.1"];
  await machine.after(5000);
  expect(machine.moves).toEqual([]);
  machine.addresses.push("10.0.0.77");
  machine.routes = { "10.0.0.1": "10.0.0.77", "10.0.0.2": "10.0.0.77", "10.0.0.3": "10.0.0.77" };
  await machine.after(5000);
  expect(machine.moves).toEqual(["10.0.0.77"]);
  expect(machine.lines[0]?.message).toContain("a changed from 10.0.0.5:7946 to 10.0.0.77:7946");
});

test.each([
  ["living members", {}, "10.0.0.73"],
  ["failed members if none is alive", { "10.0.0.3": "left" }, "10.0.0.72"],
  ["no members that have left", { "10.0.0.2": "left", "10.0.0.3": "left" }, "10.0.0.70"],
] as const)("the route is that to %s", async (_, states, expected) => {
  const machine = new Machine("0.0.0.0", "10.0.0.5");
  machine.peers = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
  machine.states = { "10.0.0.1": "left", "10.0.0.2": "dead", ...states };
  machine.addresses = ["127.0.0.1", "10.0.0.70", "10.0.0.71", "10.0.0.72", "10.0.0.73"];
  machine.routes = { "10.0.0.1": "10.0.0.71", "10.0.0.2": "10.0.0.72", "10.0.0.3": "10.0.0.73" };
  await machine.after(5000);
  expect(machine.moves).toEqual([expected]);
});

test("an address that works is kept, unless members suspect the node repeatedly and the route to them has another address", async () => {
  const machine = new Machine("0.0.0.0", "10.0.0.5");
  machine.addresses.push("10.0.0.5", "192.168.0.5");
  machine.peers = ["192.168.0.1", "192.168.0.2", "10.0.0.1"];
  machine.routes = { "192.168.0.1": "192.168.0.5", "192.168.0.2": "192.168.0.5", "10.0.0.1": "10.0.0.5" };
  await machine.after(5000);
  // Suspicions with minutes between them come from pauses and lost packets.
  for (let i = 0; i < 5; i++) {
    machine.watch.onSuspected();
    await machine.after(61_000);
  }
  expect(machine.moves).toEqual([]);
  for (let i = 0; i < 3; i++) machine.watch.onSuspected();
  await machine.after(5000);
  expect(machine.moves).toEqual(["192.168.0.5"]);
});

test("an address given by the user is never changed; the log describes its problem", async () => {
  const advertised = new Machine("0.0.0.0", "127.0.0.1", true);
  advertised.addresses.push("10.0.0.5");
  advertised.routes = { "10.0.0.1": "10.0.0.5" };
  await advertised.after(5000);
  await advertised.watch.beforeJoin({ address: "10.0.0.1", port: 7946 });
  await advertised.meet("10.0.0.1");
  expect(advertised.warnings).toEqual(["address-loopback"]);

  const bound = new Machine("10.0.0.5", "10.0.0.5");
  await bound.after(5000);
  await bound.after(5000);
  expect(bound.warnings).toEqual(["address-gone"]);

  const local = new Machine("127.0.0.1", "127.0.0.1");
  await local.after(5000);
  await local.watch.beforeJoin({ address: "127.0.0.2", port: 7946 });
  expect(local.warnings).toEqual([]);
  expect([...advertised.moves, ...bound.moves, ...local.moves]).toEqual([]);
});

test("a link-local address is replaced as soon as the host has a better one", async () => {
  const [alone, member, joining, joined] = Array.from({ length: 4 }, () => {
    const machine = new Machine("0.0.0.0", "169.254.0.5");
    machine.addresses = ["169.254.0.5"];
    return machine;
  }) as [Machine, Machine, Machine, Machine];
  await alone.after(5000);
  expect(alone.moves).toEqual([]);
  member.peers = ["10.0.0.1"];
  for (const machine of [alone, member, joining, joined]) {
    machine.addresses.unshift("10.0.0.5");
    machine.routes = { "10.0.0.1": "10.0.0.5" };
  }
  await alone.after(5000);
  await member.after(5000);
  await joining.watch.beforeJoin({ address: "10.0.0.1", port: 7946 });
  await joined.meet("10.0.0.1");
  for (const { moves } of [alone, member, joining, joined]) expect(moves).toEqual(["10.0.0.5"]);
});

test.each([
  ["0.0.0.0", "fd00::5", "advertises the IPv6 address [fd00::5]:7946, but listens only on IPv4 (0.0.0.0)"],
  ["10.0.0.5", "fd00::5", "listens only on IPv4 (10.0.0.5)"],
  ["fd00::5", "10.0.0.5", "advertises the IPv4 address 10.0.0.5:7946, but listens only on IPv6 (fd00::5)"],
  ["::", "10.0.0.5", undefined],
  ["::", "fd00::5", undefined],
  ["::ffff:10.0.0.5", "10.0.0.5", undefined],
  ["0.0.0.0", "203.0.113.9", undefined],
])("bound to %s and advertising %s, the warning is: %s", (bound, advertised, warning) => {
  const { lines } = new Machine(bound, advertised, true);
  expect(lines.map(({ message }) => message)).toEqual(warning ? [expect.stringContaining(warning)] : []);
});

const [lan, vpn, vpnPeer] = ["192.168.0.5", "100.64.0.5", "100.64.0.1"];

function setVpn(machine: Machine, isUp: boolean): void {
  machine.addresses = isUp ? [lan, vpn] : [lan];
  machine.routes = { [vpnPeer]: isUp ? vpn : lan, "192.168.0.9": lan };
  machine.reaches = { [vpnPeer]: isUp ? [vpn] : [], "192.168.0.9": [lan] };
}

/** A node that has joined through a VPN, whose seed has confirmed the VPN address. */
async function onVpn(): Promise<Machine> {
  const machine = new Machine("0.0.0.0", lan);
  setVpn(machine, true);
  await machine.watch.askSeed({ address: vpnPeer, port: 7946 });
  await machine.meet(vpnPeer);
  expect(machine.moves.splice(0)).toEqual([vpn]);
  return machine;
}

test.each<[string, (machine: Machine) => unknown]>([
  ["its peer is alive", () => {}],
  ["its peer is forgotten", (machine) => machine.peers.splice(0)],
  ["a neighbour on the LAN answers first", (machine) => machine.meet("192.168.0.9")],
])("a node returns to its confirmed address after each restart of its VPN, if %s", async (_, onReturn) => {
  const machine = await onVpn();
  for (let i = 0; i < 2; i++) {
    setVpn(machine, false);
    await machine.after(2000);
    setVpn(machine, true);
    await onReturn(machine);
    await machine.after(2000);
  }
  expect(machine.moves).toEqual([lan, vpn, lan, vpn]);
});

test("a substitute that a member has reached stays when the former address returns", async () => {
  const machine = await onVpn();
  setVpn(machine, false);
  await machine.after(2000);
  await machine.meet("192.168.0.9");
  setVpn(machine, true);
  await machine.after(2000);
  expect(machine.moves).toEqual([lan]);
});

test("an address that was given up after suspicions returns only when a member reaches it", async () => {
  const machine = await onVpn();
  setVpn(machine, false);
  machine.addresses.push(vpn);
  for (let i = 0; i < 3; i++) machine.watch.onSuspected();
  for (let i = 0; i < 3; i++) await machine.after(2000);
  expect(machine.moves).toEqual([lan]);
  setVpn(machine, true);
  await machine.after(2000);
  expect(machine.moves).toEqual([lan, vpn]);
});

test.each([
  [[13], ["10.0.0.77"]],
  [[13, 13], []],
])("only repeated slow checks delay the next check: %j ms", async (durations, moves) => {
  const machine = new Machine("0.0.0.0", "10.0.0.5");
  machine.addresses = ["10.0.0.5"];
  for (machine.listingMs of durations) await machine.after(2000);
  machine.addresses = ["10.0.0.77"];
  await machine.after(2000);
  expect(machine.moves).toEqual(moves);
});

test("an idle node follows a new lease within 10 s of its last activity", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const machine = new Machine("0.0.0.0", "10.0.0.5");
  machine.addresses = ["10.0.0.5"];
  for (let second = 1; second <= 19; second++) {
    machine.now += 1000;
    await vi.advanceTimersByTimeAsync(1000);
    if (second !== 9) continue;
    machine.watch.tick();
    machine.addresses = ["10.0.0.77"];
  }
  expect(machine.moves).toEqual(["10.0.0.77"]);
});
