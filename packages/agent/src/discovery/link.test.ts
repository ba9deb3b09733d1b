/** Multicast sockets on a network in memory. The interop tests use real sockets and several machines. */
import type { SocketOptions } from "node:dgram";
import { EventEmitter } from "node:events";
import type { NetworkInterfaceInfo } from "node:os";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type LinkOptions, openMulticastLink, type Sender } from "./link.ts";

/** The interfaces of the machine: name and address. */
let interfaces: Record<string, string> = {};
/** Interfaces that refuse to join a multicast group. */
const broken = new Set<string>();
/** Ports that another program does not share. */
const taken = new Set<number>();
/** The last socket, bound or not. */
let latest: MemorySocket;
const sockets = new Set<MemorySocket>();
let lastPort = 50_000;

/** A socket of a machine on which each interface is a network of its own. */
class MemorySocket extends EventEmitter {
  type = "";
  address = "";
  port = 0;
  ttl = 1;
  /** Address of the interface that multicast packets leave through. */
  outward = "default";
  readonly groups = new Set<string>();
  readonly sent: string[] = [];

  bind({ address, port }: { readonly address: string; readonly port: number }, done: () => void): void {
    setTimeout(() => {
      if (taken.has(port)) return void this.emit("error", new Error("bind EADDRINUSE"));
      [this.address, this.port] = [address, port || ++lastPort];
      sockets.add(this);
      done();
    });
  }

  addMembership(group: string, through = "default"): void {
    if (broken.has(through)) throw new Error("addMembership ENODEV");
    if (this.groups.has(`${group} ${through}`)) throw Object.assign(new Error("addMembership"), { code: "EADDRINUSE" });
    this.groups.add(`${group} ${through}`);
  }

  setMulticastInterface(address: string): void {
    this.outward = address;
  }

  setMulticastTTL(ttl: number): void {
    this.ttl = ttl;
  }

  send(packet: Uint8Array, port: number, address: string, done: (error: Error | null) => void): void {
    this.sent.push(`${Buffer.from(packet)} to ${address}:${port}`);
    const isReached = (to: MemorySocket) =>
      to.port === port && (to.groups.has(`${address} ${this.outward}`) || to.address === address);
    for (const to of sockets) if (isReached(to)) to.emit("message", packet, { address: this.address, port: this.port });
    done(null);
  }

  isClosed = false;
  close(done?: () => void): void {
    this.isClosed = true;
    sockets.delete(this);
    if (done) setTimeout(done);
  }
}

vi.mock("node:dgram", () => ({
  createSocket: ({ type }: SocketOptions) => (latest = Object.assign(new MemorySocket(), { type })),
}));
vi.mock("node:os", async (original) => ({
  ...(await original<typeof import("node:os")>()),
  platform: () => "linux",
  networkInterfaces: () =>
    Object.fromEntries(
      Object.entries(interfaces).map(([name, address]) => {
        const info = { address, family: address.includes(":") ? "IPv6" : "IPv4", internal: name === "lo" };
        return [name, [info as NetworkInterfaceInfo]];
      }),
    ),
}));

beforeEach(() => {
  vi.useFakeTimers();
  interfaces = { lo: "127.0.0.1", eth0: "10.0.0.1", eth1: "10.1.0.1" };
});
afterEach(() => {
  vi.useRealTimers();
  broken.clear();
  taken.clear();
  sockets.clear();
});

async function open(options: Partial<LinkOptions> = {}) {
  const received: string[] = [];
  const senders: Sender[] = [];
  const problems: string[] = [];
  const opening = openMulticastLink({
    family: 4,
    interfaceName: undefined,
    receive: (bytes, from) => {
      received.push(Buffer.from(bytes).toString());
      senders.push(from);
    },
    onProblem: (problem) => problems.push(problem),
    ...options,
  });
  opening.catch(() => {});
  await settle();
  return { link: await opening, received, senders, problems };
}

const settle = () => vi.advanceTimersByTimeAsync(10);
const text = (value: string) => Buffer.from(value);
/** The sockets for queries, by the address of their interface. */
const asking = () => [...sockets].filter(({ port }) => port !== 5353);

test("every listener on an interface receives a query; only its sender receives the answer", async () => {
  const one = await open({ interfaceName: "eth0" });
  const two = await open();
  one.link.ask(text("who?"));
  expect([one.received, two.received]).toEqual([["who?"], ["who?"]]);
  expect(two.senders).toEqual([{ address: "10.0.0.1", port: expect.any(Number) }]);
  two.link.answer(text("me"), two.senders[0]!);
  expect([one.received, two.received]).toEqual([["who?", "me"], ["who?"]]);
  expect([one.problems, two.problems]).toEqual([[], []]);
});

test("asks on all interfaces but the loopback, with the IP TTL of mDNS", async () => {
  const { link } = await open();
  link.ask(text("who?"));
  expect(asking().map(({ outward, ttl, sent }) => [outward, ttl, sent])).toEqual([
    ["10.0.0.1", 255, ["who? to 224.0.0.251:5353"]],
    ["10.1.0.1", 255, ["who? to 224.0.0.251:5353"]],
  ]);
});

test("a query that comes before the sockets are bound is sent when they are", async () => {
  const { link, received } = await open({ interfaceName: "eth0" });
  interfaces.eth0 = "10.0.0.2";
  link.refresh();
  link.ask(text("early"));
  expect(received).toEqual([]);
  await settle();
  expect(received).toEqual(["early"]);
});

test("a new interface gets the last query, one that stays does not, and a removed one is closed", async () => {
  const { link } = await open();
  link.ask(text("who?"));
  interfaces = { eth1: "10.1.0.1", wlan0: "10.2.0.1" };
  link.refresh();
  await settle();
  const sent = () => asking().map((socket) => `${socket.outward} ${socket.sent.length}`);
  expect(sent()).toEqual(["10.1.0.1 1", "10.2.0.1 1"]);
  link.refresh();
  await settle();
  expect(sent()).toEqual(["10.1.0.1 1", "10.2.0.1 1"]);
});

test("after the error of a socket, the next refresh opens another one on its interface", async () => {
  const { link, problems } = await open({ interfaceName: "eth0" });
  link.ask(text("who?"));
  const [failed] = asking();
  failed!.emit("error", new Error("ENETDOWN"));
  expect(problems).toEqual(["eth0 10.0.0.1: ENETDOWN"]);
  expect(asking()).toEqual([]);
  link.refresh();
  await settle();
  expect(asking().map(({ sent }) => sent)).toEqual([["who? to 224.0.0.251:5353"]]);
});

test("without another interface than the loopback, the system chooses; a machine with hundreds uses 32", async () => {
  interfaces = { lo: "127.0.0.1" };
  await open();
  expect(asking().map(({ outward }) => outward)).toEqual(["default"]);
  sockets.clear();
  interfaces = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`veth${i}`, `10.0.1.${i}`]));
  await open();
  expect(asking()).toHaveLength(32);
});

test("an interface that does not exist, or cannot join the group", async () => {
  await expect(open({ interfaceName: "none0" })).rejects.toThrow("no interface could join the multicast group");
  broken.add("10.0.0.1");
  await expect(open({ interfaceName: "eth0" })).rejects.toThrow(
    "multicast group (eth0 10.0.0.1: Error: addMembership ENODEV)",
  );
  expect([...sockets]).toEqual([]);
  const { link, problems } = await open();
  link.ask(text("who?"));
  expect([asking().length, problems]).toEqual([1, ["eth0 10.0.0.1: Error: addMembership ENODEV"]]);
});

test("a port that another program does not share: nothing stays open", async () => {
  taken.add(5353);
  await expect(open()).rejects.toThrow("bind EADDRINUSE");
  expect(latest.isClosed).toBe(true);
});

test("problems are reported, but not of a link that was closed", async () => {
  const { link, problems } = await open({ interfaceName: "eth0" });
  const listener = [...sockets].find(({ port }) => port === 5353)!;
  listener.emit("error", new Error("ENOBUFS"));
  const [socket] = asking();
  const done: ((error: Error | null) => void)[] = [];
  socket!.send = (...[, , , callback]) => void done.push(callback);
  link.ask(text("who?"));
  link.ask(text("who?"));
  done[0]!(new Error("send ENETUNREACH"));
  const closing = link.close();
  done[1]!(new Error("send ERR_SOCKET_DGRAM_NOT_RUNNING"));
  await settle();
  await closing;
  expect(problems).toEqual(["listening: ENOBUFS", "send ENETUNREACH"]);
});

test("IPv6 has its own group, and interfaces have names", async () => {
  interfaces = { eth0: "fe80::1", eth1: "10.1.0.1" };
  const { link } = await open({ family: 6 });
  link.ask(text("who?"));
  expect(asking().map(({ type, outward, sent }) => [type, outward, sent])).toEqual([
    ["udp6", "::%eth0", ["who? to ff02::fb:5353"]],
  ]);
});

test("a closed link sends and receives nothing", async () => {
  const { link, received } = await open();
  const listener = [...sockets].find(({ port }) => port === 5353)!;
  const closing = [link.close(), link.close()];
  await settle();
  await Promise.all(closing);
  listener.emit("message", text("late"), { address: "10.0.0.9", port: 1 });
  link.answer(text("late"), { address: "10.0.0.9", port: 1 });
  link.ask(text("late"));
  link.refresh();
  await settle();
  expect([received, listener.sent, [...sockets]]).toEqual([[], [], []]);
});
