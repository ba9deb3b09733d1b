/** Twelve members with the cut detector in virtual time. Complete nodes are in `sim/src/pools/cut-pool.full.test.ts`. */
import { type Alive, Rng } from "@hearsay/core";
import { CapablePeers } from "@hearsay/mesh/peers/capable-peers";
import { beforeEach, describe, expect, test } from "vitest";
import { CutDetector } from "./cut-detector.ts";

const names = Array.from({ length: 12 }, (_, i) => `n${i}`);
const subject = "n5";
const others = names.filter((name) => name !== subject);

class Cluster {
  now = 0;
  /** What the members do, as "time member action subject". */
  log: string[] = [];
  isHealthy = true;
  usesCuts = true;
  /** Whether a packet is lost. */
  isLost = (_from: string, _to: string): boolean => false;
  readonly nodes = new Map<string, CutDetector>();
  readonly #peers = new Map<string, CapablePeers>();
  #packets: { readonly at: number; readonly run: () => void }[] = [];

  constructor(can: (name: string) => string = () => "o") {
    for (const name of names) {
      const peers = new CapablePeers();
      for (const other of names) if (other !== name) peers.set(this.#peer(other, true, can(other)));
      const note = (what: string) => void this.log.push(`${this.now} ${name} ${what}`);
      const change = (other: string, alive: boolean) => {
        peers.set(this.#peer(other, alive, can(other)));
        this.nodes.get(name)!.onPeer(other, this.now);
      };
      const detector = new CutDetector({
        name,
        rng: new Rng(names.indexOf(name)),
        peers,
        maxBytes: 1200,
        send: (to, message) => this.#send(name, to.address, message.slice()),
        actions: {
          probeTimeoutMs: 500,
          subject: (other) => {
            const peer = peers.find(other);
            return peer?.alive ? { endpoint: peer.endpoint, incarnation: 1 } : undefined;
          },
          remove: (other, _incarnation, observers) => {
            note(`removes ${other} (${observers.length})`);
            change(other, false);
          },
          suspect: (other) => note(`suspects ${other}`),
          accept: ({ node }) => {
            note(`accepts ${node}`);
            change(node, true);
          },
          syncSoon: () => note("syncs"),
          usesCuts: () => this.usesCuts,
          isHealthy: () => name !== subject || this.isHealthy,
        },
      });
      this.#peers.set(name, peers);
      this.nodes.set(name, detector);
    }
  }

  run(ms: number): string[] {
    this.log = [];
    const end = this.now + ms;
    for (let i = 0; i < 100_000; i++) {
      const next = Math.min(
        ...[...this.nodes.values()].map((node) => node.nextDeadline()),
        ...this.#packets.map(({ at }) => at),
      );
      if (next > end) break;
      this.now = Math.max(this.now, next);
      const due = this.#packets.filter(({ at }) => at <= this.now);
      this.#packets = this.#packets.filter(({ at }) => at > this.now);
      for (const { run } of due) run();
      for (const node of this.nodes.values()) if (node.nextDeadline() <= this.now) node.handleTimeout(this.now);
    }
    this.now = end;
    return this.log;
  }

  /** The subject claims to be alive at all other members. Returns whether each of them waits for its observers. */
  claim(incarnation: number): boolean[] {
    const addr = Uint8Array.of(10, 0, 0, 1);
    const claim: Alive = { type: 4, node: subject, incarnation, addr, port: 1, meta: null, vsn: null };
    return others.map((name) => this.nodes.get(name)!.holds(claim, this.now));
  }

  /** All members forget the subject. */
  reap(): void {
    for (const name of others) {
      this.#peers.get(name)!.delete(subject);
      this.nodes.get(name)!.onPeer(subject, this.now);
    }
  }

  #peer(name: string, alive: boolean, can: string) {
    return { name, endpoint: { address: name === subject ? "10.0.0.1" : name, port: 1 }, can, alive };
  }

  #send(from: string, address: string, message: Uint8Array): void {
    const to = address === "10.0.0.1" ? subject : address;
    if (this.isLost(from, to)) return;
    const run = () => {
      const peer = this.#peers.get(to)!.find(from);
      if (peer) expect(this.nodes.get(to)!.onMessage(peer, message, this.now)).toBe(true);
      // The bytes are only borrowed.
      message.fill(0xee);
    };
    this.#packets.push({ at: this.now + 1, run });
  }
}

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
});

const fail = (by = "n0") => cluster.nodes.get(by)!.onProbeFailed(subject, cluster.now);
const cutOff =
  (...cut: readonly string[]) =>
  (from: string, to: string) =>
    cut.includes(from) || cut.includes(to);

test("a member that answers no pings is removed by all others within six seconds", () => {
  cluster.isLost = cutOff(subject);
  expect(fail()).toBe(true);
  const log = cluster
    .run(30_000)
    .filter((line) => !line.includes(` ${subject} removes`) && !line.includes(`${subject} suspects`));
  const removals = log.map((line) => line.split(" "));
  expect(removals.map(([, by]) => by).sort()).toEqual(others.toSorted());
  expect(Math.min(...removals.map(([at]) => Number(at)))).toBeGreaterThan(5500);
  expect(Math.max(...removals.map(([at]) => Number(at)))).toBeLessThan(6500);
  expect(others.every((name) => cluster.nodes.get(name)!.isOut(subject))).toBe(true);
});

test("an unhealthy member answers no pings, too", () => {
  cluster.isHealthy = false;
  fail();
  expect(cluster.run(30_000)).toHaveLength(others.length);
});

test("a member that only one other does not reach stays, and nothing remains to be done", () => {
  cluster.isLost = (from, to) => [from, to].includes("n0") && [from, to].includes(subject);
  fail();
  expect(cluster.run(90_000)).toEqual([]);
  for (const node of cluster.nodes.values()) expect(node.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("a member that gets no answer of any observer suspects after 30 s, unless it was declared dead within a minute", () => {
  const suspicions = (accusedAt?: number) => {
    cluster = new Cluster();
    cluster.isLost = cutOff("n0");
    cluster.run(100_000);
    if (accusedAt !== undefined) cluster.nodes.get("n0")!.onAccused(accusedAt);
    fail();
    return cluster.run(31_000).filter((line) => line.includes("suspects"));
  };
  expect([suspicions(), suspicions(70_000)]).toEqual([["130000 n0 suspects n5"], ["130000 n0 suspects n5"]]);
  expect(suspicions(70_001)).toEqual([]);
});

test("a removed member returns when its observers reach it, and learns that", () => {
  cluster.isLost = cutOff(subject);
  fail();
  cluster.run(30_000);
  expect(cluster.claim(2).every((isHeld) => isHeld)).toBe(true);
  expect(cluster.run(20_000).filter((line) => line.includes("accepts"))).toEqual([]);
  cluster.isLost = () => false;
  cluster.claim(3);
  const log = cluster.run(20_000);
  expect(log.filter((line) => line.includes(`accepts ${subject}`))).toHaveLength(others.length);
  expect(log.some((line) => line.includes(`${subject} syncs`))).toBe(true);
  expect(cluster.claim(4)).toEqual(others.map(() => false));
});

test("SWIM decides about members without this detector, and if fewer than three could observe a member", () => {
  cluster = new Cluster((name) => (name === subject ? "" : "o"));
  expect([fail(), cluster.nodes.get("n0")!.onProbeFailed("unknown", 0)]).toEqual([false, false]);
  cluster = new Cluster((name) => (["n0", "n1", subject].includes(name) ? "o" : ""));
  expect(fail()).toBe(false);
  cluster = new Cluster((name) => (["n0", "n1", "n2", subject].includes(name) ? "o" : ""));
  expect(fail()).toBe(true);
});

test("malformed messages are refused", () => {
  const peer = { name: "n1", endpoint: { address: "n1", port: 1 }, can: "o", alive: true };
  const handle = (...bytes: readonly number[]) =>
    cluster.nodes.get("n0")!.onMessage(peer, Uint8Array.from([0xee, ...bytes]), 0);
  expect([handle(), handle(1, 0), handle(4, 0, 9), handle(99)]).toEqual([false, false, false, true]);
});

test("a removed member returns at once if it uses another detector now, or was forgotten", () => {
  cluster.isLost = cutOff(subject);
  fail();
  cluster.run(30_000);
  cluster.usesCuts = false;
  expect(cluster.claim(2)).toEqual(others.map(() => false));
  expect(others.some((name) => cluster.nodes.get(name)!.isOut(subject))).toBe(false);
  cluster = new Cluster();
  cluster.isLost = cutOff(subject);
  fail();
  cluster.run(30_000);
  cluster.reap();
  expect(others.some((name) => cluster.nodes.get(name)!.isOut(subject))).toBe(false);
});

describe("a restart", () => {
  const restart = (at = others) => {
    for (const name of at) cluster.nodes.get(name)!.onRestart(subject, cluster.now);
  };
  const removals = (ms: number) => cluster.run(ms).filter((line) => line.includes(`removes ${subject}`));
  /** The subject's machine is off for this time. */
  function powerOff(ms: number): void {
    cluster.isLost = cutOff(subject);
    fail();
    expect(removals(ms)).toEqual([]);
    cluster.isLost = () => false;
  }

  test.each([3900, 4010, 5900])("after %i ms ends the reports about the earlier process, each time", (ms) => {
    for (let i = 0; i < 3; i++) {
      powerOff(ms);
      restart();
      expect(removals(4500)).toEqual([]);
    }
    expect(cluster.run(60_000)).toEqual([]);
  });

  test("every 4 s does not save a machine that answers for a second each time", () => {
    powerOff(3000);
    restart();
    cluster.run(1000);
    powerOff(3000);
    restart();
    cluster.run(1000);
    cluster.isLost = cutOff(subject);
    expect(removals(4000).length).toBeGreaterThanOrEqual(10);
  });

  test("ends the reports that were still on their way", () => {
    powerOff(4020);
    restart(others.slice(0, 5));
    cluster.run(60);
    restart(others.slice(5));
    expect(removals(30_000)).toEqual([]);
  });

  test("applies the new process's claim, which has waited for the verdict", () => {
    powerOff(5000);
    expect(cluster.claim(2)).not.toContain(false);
    restart();
    expect(cluster.log.filter((line) => line.includes("accepts"))).toHaveLength(others.length);
  });

  test.each([1000, 3000, 5000])("every %i ms does not save a member that answers no check", (ms) => {
    cluster.isLost = cutOff(subject);
    fail();
    const removed: string[] = [];
    while (cluster.now < 12_000) {
      removed.push(...removals(ms));
      restart();
    }
    // These are its ten observers. SWIM's gossip informs any other member.
    expect(removed.length).toBeGreaterThanOrEqual(10);
  });

  test("of a member that no observer doubts causes no check", () => {
    restart();
    expect(others.map((name) => cluster.nodes.get(name)!.nextDeadline())).toEqual(others.map(() => Infinity));
  });
});
