/** Several agents on a simulated network: every message to the multicast group reaches all of them. */
import { networkInterfaces } from "node:os";
import { encode } from "dns-packet";
import type { Logger } from "hearsay";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { type DiscoveryOptions, startDiscovery } from "./discovery.ts";
import type { Link, LinkOptions, OpenLink, Sender } from "./link.ts";
import { decodeMessage, encodeQuestion } from "./message.ts";

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const log: Logger = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };

class Network {
  readonly #links = new Map<string, LinkOptions>();
  /** `from` and the number of questions and answers it has sent. */
  readonly questions: string[] = [];
  readonly answers: { readonly from: string; readonly to: string; readonly bytes: Uint8Array }[] = [];
  /** Checks for new interfaces. */
  refreshed = 0;
  /** For the link at this address, which is on a loopback network, since only those on the same link are heard. */
  open(address: string): OpenLink {
    return async (options) => {
      const key = `${address} ${options.family}`;
      this.#links.set(key, options);
      const link: Link = {
        ask: (packet) => {
          this.questions.push(address);
          this.send(packet, { address, port: 40_000 }, options.family);
        },
        answer: (packet, to) => {
          this.answers.push({ from: address, to: to.address, bytes: packet });
          this.#links.get(`${to.address} ${options.family}`)?.receive(packet, { address, port: 5353 });
        },
        refresh: () => void this.refreshed++,
        close: async () => {
          this.#links.delete(key);
        },
      };
      return link;
    };
  }

  /** To the group. */
  send(packet: Uint8Array, from: Sender, family: 4 | 6 = 4): void {
    for (const [key, link] of [...this.#links]) if (key.endsWith(` ${family}`)) link.receive(packet, from);
  }

  get openLinks(): number {
    return this.#links.size;
  }
}

async function agent(network: Network, number: number, more: Partial<DiscoveryOptions> = {}) {
  const calls: string[][] = [];
  const address = `127.0.0.${number}`;
  const discovery = await startDiscovery({
    cluster: "demo",
    nodeName: `n${number}`,
    address,
    port: 7946,
    ipv4: true,
    ipv6: false,
    onFound: async (addresses) => {
      calls.push([...addresses]);
      return [];
    },
    log,
    openLink: network.open(address),
    ...more,
  });
  return { calls, discovery };
}

/** The answer of an agent at `address`. */
function answer(address: string, port = 7946) {
  const name = "_serf_demo._tcp.local";
  const instance = `${address}.${name}`;
  return encode({
    type: "response",
    answers: [
      { type: "PTR", name, data: instance },
      { type: "SRV", name: instance, data: { port, target: `host-${address}` } },
      { type: "TXT", name: instance, data: ["x"] },
      { type: address.includes(":") ? "AAAA" : "A", name: `host-${address}`, data: address },
    ],
  });
}

/** 255 records whose names each follow a chain of 2500 compression pointers. */
function pointersWithoutEnd(): Uint8Array {
  const [records, pointers] = [255, 2500];
  const header = Buffer.alloc(12);
  header.writeUInt16BE(0x8400, 2);
  header.writeUInt16BE(records + 1, 6);
  const first = Buffer.alloc(11 + 2 * pointers);
  first.writeUInt16BE(10, 1);
  first.writeUInt16BE(1, 3);
  first.writeUInt16BE(2 * pointers, 9);
  const start = header.length + 11;
  for (let i = 0; i < pointers; i++) first.writeUInt16BE(0xc000 | (i === 0 ? 12 : start + 2 * (i - 1)), 11 + 2 * i);
  const last = 0xc000 | (start + 2 * (pointers - 1));
  const record = Buffer.alloc(14);
  record.writeUInt16BE(last, 0);
  record.writeUInt16BE(12, 2);
  record.writeUInt16BE(1, 4);
  record.writeUInt16BE(2, 10);
  record.writeUInt16BE(last, 12);
  return Buffer.concat([header, first, ...Array<Buffer>(records).fill(record)]);
}

describe("discovery", () => {
  test("a new agent finds all others once, in one call, but not itself", async () => {
    const network = new Network();
    const agents = [await agent(network, 1), await agent(network, 2, { ipv6: true })];
    await vi.advanceTimersByTimeAsync(10_000);
    const third = await agent(network, 3);
    expect(third.calls).toEqual([]);
    await vi.advanceTimersByTimeAsync(99);
    expect(third.calls).toEqual([]);
    await vi.advanceTimersByTimeAsync(1);
    expect(third.calls).toEqual([["127.0.0.1:7946", "127.0.0.2:7946"]]);
    await vi.advanceTimersByTimeAsync(300_000);
    expect(third.calls).toHaveLength(1);
    // The others find the new agent with their next query.
    expect(agents.map(({ calls }) => calls.flat().sort())).toEqual([
      ["127.0.0.2:7946", "127.0.0.3:7946"],
      ["127.0.0.1:7946", "127.0.0.3:7946"],
    ]);
    for (const { discovery } of [...agents, third]) await discovery[Symbol.asyncDispose]();
    expect(network.openLinks).toBe(0);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("sends queries at the start, again shortly after, and every minute", async () => {
    const network = new Network();
    const { discovery } = await agent(network, 1);
    const count = () => network.questions.length;
    expect(count()).toBe(1);
    await vi.advanceTimersByTimeAsync(3000);
    expect(count()).toBe(3);
    await vi.advanceTimersByTimeAsync(56_000);
    expect(count()).toBe(3);
    await vi.advanceTimersByTimeAsync(121_000);
    expect(count()).toBe(6);
    await discovery[Symbol.asyncDispose]();
    await vi.advanceTimersByTimeAsync(300_000);
    expect(count()).toBe(6);
  });

  test("looks for new interfaces every 15 s", async () => {
    const network = new Network();
    const { discovery } = await agent(network, 1);
    // The queries at the start look for them, too.
    await vi.advanceTimersByTimeAsync(3000);
    const before = network.refreshed;
    await vi.advanceTimersByTimeAsync(11_999);
    expect(network.refreshed).toBe(before);
    await vi.advanceTimersByTimeAsync(1);
    expect(network.refreshed).toBe(before + 1);
    await discovery[Symbol.asyncDispose]();
    expect(vi.getTimerCount()).toBe(0);
  });

  test("collects addresses while more arrive; one join at a time", async () => {
    const network = new Network();
    const calls: string[][] = [];
    let finish: ((failed: string[]) => void) | undefined;
    const onFound = (addresses: readonly string[]) => {
      calls.push([...addresses]);
      return new Promise<string[]>((resolve) => (finish = resolve));
    };
    const { discovery } = await agent(network, 1, { onFound });
    for (let i = 0; i < 5; i++) {
      network.send(answer(`127.0.1.${i}`), { address: "127.0.0.9", port: 5353 });
      await vi.advanceTimersByTimeAsync(80);
    }
    expect(calls).toEqual([]);
    await vi.advanceTimersByTimeAsync(20);
    expect(calls).toEqual([[0, 1, 2, 3, 4].map((i) => `127.0.1.${i}:7946`)]);
    network.send(answer("127.0.2.1"), { address: "127.0.0.9", port: 5353 });
    await vi.advanceTimersByTimeAsync(5000);
    expect(calls).toHaveLength(1);
    finish!([]);
    await vi.advanceTimersByTimeAsync(100);
    expect(calls[1]).toEqual(["127.0.2.1:7946"]);
    await discovery[Symbol.asyncDispose]();
    finish!([]);
    await vi.advanceTimersByTimeAsync(1000);
    expect(calls).toHaveLength(2);
  });

  test.each(["fails", "rejects"])("repeats a join that %s", async (how) => {
    const network = new Network();
    const calls: string[][] = [];
    const other = await agent(network, 2);
    const one = await agent(network, 1, {
      onFound: async (addresses) => {
        calls.push([...addresses]);
        if (calls.length < 3 && how === "rejects") throw new Error("refused");
        return calls.length < 3 ? addresses : [];
      },
    });
    // Not at once, although the agent answers again a second later.
    await vi.advanceTimersByTimeAsync(10_000);
    expect(calls).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(55_000);
    expect(calls).toHaveLength(2);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(calls).toHaveLength(3);
    await vi.advanceTimersByTimeAsync(600_000);
    expect(calls).toEqual(Array.from({ length: 3 }, () => ["127.0.0.2:7946"]));
    await one.discovery[Symbol.asyncDispose]();
    await other.discovery[Symbol.asyncDispose]();
  });

  test("of a batch, only the failed addresses are tried again", async () => {
    const network = new Network();
    const calls: string[][] = [];
    const others = [await agent(network, 2), await agent(network, 3)];
    const one = await agent(network, 1, {
      onFound: async (addresses) => {
        calls.push([...addresses]);
        return calls.length === 1 ? ["127.0.0.3:7946"] : [];
      },
    });
    await vi.advanceTimersByTimeAsync(600_000);
    expect(calls).toEqual([["127.0.0.2:7946", "127.0.0.3:7946"], ["127.0.0.3:7946"]]);
    for (const { discovery } of [one, ...others]) await discovery[Symbol.asyncDispose]();
  });

  test("an agent that returns after a long time is joined again", async () => {
    const network = new Network();
    const one = await agent(network, 1);
    const first = await agent(network, 2);
    await vi.advanceTimersByTimeAsync(120_000);
    await first.discovery[Symbol.asyncDispose]();
    await vi.advanceTimersByTimeAsync(420_000);
    const again = await agent(network, 2);
    await vi.advanceTimersByTimeAsync(120_000);
    expect(one.calls).toEqual([["127.0.0.2:7946"], ["127.0.0.2:7946"]]);
    await one.discovery[Symbol.asyncDispose]();
    await again.discovery[Symbol.asyncDispose]();
  });
});

describe("messages from the network", () => {
  const asker: Sender = { address: "127.0.0.50", port: 41_000 };

  test("an address that is silent for five minutes is not joined again, one that was silent for longer is", async () => {
    const network = new Network();
    const { calls, discovery } = await agent(network, 1);
    const silent = async (ms: number) => {
      await vi.advanceTimersByTimeAsync(ms);
      network.send(answer("127.0.0.2"), { address: "127.0.0.2", port: 5353 });
      await vi.advanceTimersByTimeAsync(100);
      return calls.length;
    };
    expect([await silent(0), await silent(299_000), await silent(361_000)]).toEqual([1, 1, 2]);
    await discovery[Symbol.asyncDispose]();
  });

  test("queries from other networks, and too many queries, are not answered", async () => {
    const network = new Network();
    const { discovery } = await agent(network, 1);
    const question = encodeQuestion("_serf_demo._tcp.local");
    const before = network.answers.length;
    network.send(question, { address: "203.0.113.7", port: 5353 });
    network.send(encodeQuestion("_serf_other._tcp.local"), asker);
    network.send(Buffer.from("nonsense, and long enough"), asker);
    expect(network.answers).toHaveLength(before);
    // A second after the latest of its own queries, which it receives, too.
    await vi.advanceTimersByTimeAsync(5000);
    const start = network.answers.length;
    for (let i = 0; i < 50; i++) network.send(question, asker);
    expect(network.answers.length - start).toBe(10);
    for (let i = 0; i < 300; i++) network.send(question, { address: `127.1.0.${i % 250}`, port: 5353 });
    expect(network.answers.length - start).toBe(100);
    await vi.advanceTimersByTimeAsync(1000);
    network.send(question, { ...asker, port: 5353 });
    const last = network.answers.at(-1)!;
    expect(last.to).toBe(asker.address);
    expect(decodeMessage(last.bytes)).toMatchObject({ id: 0, questions: [], flag_aa: true });
    await discovery[Symbol.asyncDispose]();
  });

  test("at most 100 messages a second of one sender are processed, and 500 of all senders", async () => {
    const network = new Network();
    const { calls, discovery } = await agent(network, 1);
    let sent = 0;
    await vi.advanceTimersByTimeAsync(5000);
    const joined = async (senders: number, each: number) => {
      await vi.advanceTimersByTimeAsync(1500);
      calls.length = 0;
      for (let i = 0; i < senders; i++) {
        const from = { address: `127.9.0.${i}`, port: 5353 };
        for (let k = 0; k < each; k++) network.send(answer(`127.7.${++sent >> 8}.${sent & 255}`), from);
      }
      await vi.advanceTimersByTimeAsync(999);
      return calls.flat().length;
    };
    expect([await joined(1, 101), await joined(6, 99)]).toEqual([100, 500]);
    await discovery[Symbol.asyncDispose]();
  });

  test.each([
    ["223.255.255.255", true],
    ["224.0.0.1", false],
    ["239.1.2.3", false],
    ["240.0.0.1", false],
    ["250.1.2.3", false],
    ["0.1.2.3", false],
    ["2001:db8::1", true],
    ["fec0::1", true],
    ["::1", false],
    ["::", false],
    ["fe80::1", false],
    ["FEBF::1", false],
    ["ff02::1", false],
  ])("the address %s is joined: %s", async (address, isJoined) => {
    const network = new Network();
    const { calls, discovery } = await agent(network, 1, { address: "10.0.0.1" });
    network.send(answer(address), asker);
    await vi.advanceTimersByTimeAsync(100);
    const shown = address.includes(":") ? `[${address}]` : address;
    expect(calls).toEqual(isJoined ? [[`${shown}:7946`]] : []);
    await discovery[Symbol.asyncDispose]();
  });

  test("a message that would take long to decode is dropped, and the next message is processed", async () => {
    const decode = vi.spyOn(await import("./message.ts"), "decodeMessage");
    const network = new Network();
    const { calls, discovery } = await agent(network, 1);
    await vi.advanceTimersByTimeAsync(1500);
    decode.mockClear();
    // Each would take about 30 ms.
    for (let i = 0; i < 100; i++) network.send(pointersWithoutEnd(), asker);
    expect(decode).not.toHaveBeenCalled();
    decode.mockRestore();
    network.send(answer("127.0.1.1"), { ...asker, address: "127.0.0.51" });
    await vi.advanceTimersByTimeAsync(200);
    expect(calls).toEqual([["127.0.1.1:7946"]]);
    await discovery[Symbol.asyncDispose]();
  });

  test("a flood from another network does not block senders on the link", async () => {
    const network = new Network();
    const { calls, discovery } = await agent(network, 1);
    await vi.advanceTimersByTimeAsync(1500);
    for (let i = 0; i < 1000; i++) network.send(answer("127.0.1.2"), { address: `203.0.113.${i % 250}`, port: 5353 });
    network.send(answer("127.0.1.1"), asker);
    await vi.advanceTimersByTimeAsync(200);
    expect(calls).toEqual([["127.0.1.1:7946"]]);
    await discovery[Symbol.asyncDispose]();
  });

  test("unusable addresses are not joined, and the number of addresses is limited", async () => {
    const network = new Network();
    const { calls, discovery } = await agent(network, 1);
    const nowhere = ["224.0.0.1", "0.0.0.0", "255.255.255.255", "127.0.0.1"];
    for (const address of nowhere) network.send(answer(address), asker);
    for (let i = 0; i < 3000; i++) {
      // From many senders, because each has its own rate limit.
      network.send(answer(`127.7.${i >> 8}.${i & 255}`), { address: `127.9.0.${i % 200}`, port: 5353 });
      if (i % 100 === 0) await vi.advanceTimersByTimeAsync(1000);
    }
    await vi.advanceTimersByTimeAsync(10_000);
    expect(calls.flat()).toHaveLength(1024);
    expect(Math.max(...calls.map((batch) => batch.length))).toBeLessThanOrEqual(64);
    expect(calls.flat().filter((address) => nowhere.includes(address.split(":")[0]!))).toEqual([]);
    await discovery[Symbol.asyncDispose]();
  });

  test("loopback addresses are used only by agents on the loopback", async () => {
    const network = new Network();
    const { calls, discovery } = await agent(network, 1, { address: "10.0.0.1" });
    network.send(answer("127.0.0.2"), asker);
    network.send(answer("10.0.0.1"), asker);
    network.send(answer("10.0.0.1", 7947), asker);
    await vi.advanceTimersByTimeAsync(200);
    expect(calls).toEqual([["10.0.0.1:7947"]]);
    await discovery[Symbol.asyncDispose]();
  });
});

test("answers contain the current address of the agent", async () => {
  const network = new Network();
  const { calls, discovery } = await agent(network, 1);
  let address = "127.0.0.2";
  const moving = await startDiscovery({
    cluster: "demo",
    nodeName: "n2",
    port: 7946,
    ipv4: true,
    ipv6: false,
    log,
    onFound: async () => [],
    openLink: network.open("127.0.0.2"),
    get address() {
      return address;
    },
  });
  await vi.advanceTimersByTimeAsync(10_000);
  address = "127.0.0.3";
  await vi.advanceTimersByTimeAsync(60_000);
  expect(calls).toEqual([["127.0.0.2:7946"], ["127.0.0.3:7946"]]);
  for (const each of [discovery, moving]) await each[Symbol.asyncDispose]();
});

describe("starting", () => {
  const closedDoor: OpenLink = () => Promise.reject(new Error("bind EACCES"));

  test.each([
    [{ ipv4: false }, "mdns: both IPv4 and IPv6 are disabled"],
    [{ cluster: "" }, 'cluster name must be 1 to 57 bytes without control characters or empty DNS labels, received ""'],
    [{ interfaceName: "none0" }, 'mdns: "none0" does not exist or has no address; available interfaces: '],
    [
      { openLink: closedDoor, ipv6: true },
      "mdns: no interface can receive multicast (IPv4: bind EACCES; IPv6: bind EACCES)",
    ],
  ])("%j", async (options, message) => {
    await expect(agent(new Network(), 1, options)).rejects.toThrow(message);
    expect(vi.getTimerCount()).toBe(0);
  });

  test("uses the given interface, or all without one", async () => {
    const network = new Network();
    const used: (string | undefined)[] = [];
    const openLink: OpenLink = (options) => {
      used.push(options.interfaceName);
      return network.open("127.0.0.1")(options);
    };
    const [own] = Object.keys(networkInterfaces()) as [string];
    for (const more of [{}, { interfaceName: own }]) {
      const { discovery } = await agent(network, 1, { ...more, openLink });
      await discovery[Symbol.asyncDispose]();
    }
    expect(used).toEqual([undefined, own]);
  });

  test("found addresses are not joined after the end", async () => {
    const network = new Network();
    const { calls, discovery } = await agent(network, 1);
    network.send(answer("127.0.0.2"), { address: "127.0.0.2", port: 5353 });
    await discovery[Symbol.asyncDispose]();
    expect(vi.getTimerCount()).toBe(0);
    expect(calls).toEqual([]);
  });

  test("one family is enough", async () => {
    const network = new Network();
    const open = network.open("127.0.0.1");
    const openLink: OpenLink = (options) => (options.family === 6 ? closedDoor(options) : open(options));
    const { discovery } = await agent(network, 1, { ipv6: true, openLink });
    expect(network.openLinks).toBe(1);
    await discovery[Symbol.asyncDispose]();
  });

  test("a signal ends it", async () => {
    const network = new Network();
    const ending = new AbortController();
    await agent(network, 1, { signal: ending.signal });
    expect(network.openLinks).toBe(1);
    ending.abort();
    await vi.advanceTimersByTimeAsync(0);
    expect(network.openLinks).toBe(0);
    expect(vi.getTimerCount()).toBe(0);
    await expect(agent(network, 1, { signal: ending.signal })).rejects.toThrow("abort");
    expect(network.openLinks).toBe(0);
  });
});
