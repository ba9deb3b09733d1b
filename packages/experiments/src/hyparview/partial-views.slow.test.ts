import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { LinkTree } from "./link-tree.ts";
import type { TreeMessage, ViewMessage } from "./messages.ts";
import { PartialViews, viewDefaults } from "./partial-views.ts";

type Message = ViewMessage<number> | TreeMessage;

/** Members whose messages arrive in random order, but in the order of sending between two of them. */
class Net {
  readonly views = new Map<number, PartialViews<number>>();
  readonly #carriers = new Map<number, LinkTree<number>>();
  readonly #links = new Map<string, { from: number; to: number; messages: Message[] }>();
  readonly #rng: Rng;
  readonly #isTree: boolean;
  received: number[] = [];
  copies = 0;

  constructor(seed: number, isTree = false) {
    this.#rng = new Rng(seed);
    this.#isTree = isTree;
  }

  /** Starts a member, or starts it again without memory. */
  start(index: number): PartialViews<number> {
    const send = (to: number, message: Message) => {
      const key = `${index} ${to}`;
      const link = this.#links.get(key) ?? { from: index, to, messages: [] };
      link.messages.push(message);
      this.#links.set(key, link);
    };
    const views = new PartialViews<number>(index, viewDefaults, this.#rng, send);
    this.views.set(index, views);
    this.#carriers.set(index, new LinkTree(views, 16, send, this.#isTree));
    return views;
  }

  fail(index: number): void {
    this.views.delete(index);
    for (const [other, { active }] of this.views) {
      if (active.includes(index)) this.views.get(other)!.handleUnreachable(index);
    }
  }

  broadcast(from: number, id: number): void {
    this.received = [];
    this.copies = 0;
    this.#carriers.get(from)!.broadcast(id);
  }

  /** Delivers all messages, and requests what is missing then. */
  settle(): void {
    do {
      this.deliver();
      for (const index of this.views.keys()) {
        const carrier = this.#carriers.get(index)!;
        carrier.requestMissing();
      }
    } while (this.#links.size > 0);
  }

  deliver(steps = Number.POSITIVE_INFINITY): void {
    for (let i = 0; i < steps && this.#links.size > 0; i++) {
      const [key, { from, to, messages }] = [...this.#links][this.#rng.below(this.#links.size)]!;
      const message = messages.shift()!;
      if (messages.length === 0) this.#links.delete(key);
      const views = this.views.get(to);
      if (views === undefined) {
        this.views.get(from)?.handleUnreachable(to);
        continue;
      }
      switch (message.type) {
        case "broadcast":
          this.copies++;
          if (this.#carriers.get(to)!.handle(from, message)) this.received.push(to);
          break;
        case "prune":
        case "announce":
        case "graft":
          (this.#carriers.get(to) as LinkTree<number>).handle(from, message);
          break;
        default:
          views.handle(from, message);
      }
      // The connection of a failed sender ends after its last message.
      if (messages.length === 0 && !this.views.has(from)) views.handleUnreachable(from);
    }
  }

  /** Violations of the rules that hold when no message is on its way. */
  faults(): string[] {
    return [...this.views].flatMap(([index, { active, passive }]) => [
      ...active.flatMap((peer) =>
        this.views.get(peer)?.active.includes(index) ? [] : [`${index} has the link to ${peer} alone`],
      ),
      ...active.flatMap((peer) => (passive.includes(peer) ? [`${index} has ${peer} in both views`] : [])),
      ...(new Set([...active, ...passive, index]).size <= active.length + passive.length ? [`${index}: doubles`] : []),
      ...(active.length > viewDefaults.activeSize ? [`${index}: ${active.length} neighbours`] : []),
      ...(passive.length > viewDefaults.passiveSize ? [`${index}: ${passive.length} replacements`] : []),
      ...(active.length === 0 ? [`${index} is alone`] : []),
    ]);
  }
}

function grow(seed: number, count: number, isTree = false): Net {
  const net = new Net(seed, isTree);
  net.start(0);
  for (let i = 1; i < count; i++) {
    net.start(i).join(0);
    net.deliver();
  }
  return net;
}

describe("partial views", () => {
  it("keep links symmetric while members join, fail and exchange peers at the same time", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const net = grow(seed, 40);
      const rng = new Rng(seed);
      // A new member knows only its contact, and stays alone if that contact fails during the join.
      const contacts = new Set<number>();
      for (let i = 0; i < 60; i++) {
        const living = [...net.views.keys()];
        const one = living[rng.below(living.length)]!;
        const act = rng.below(4);
        if (act === 0) {
          contacts.add(one);
          net.start(100 + i).join(one);
        } else if (act === 1 && living.length > 30 && !contacts.has(one)) net.fail(one);
        else net.views.get(one)!.shuffle();
        net.deliver(rng.below(40));
      }
      net.deliver();
      for (let round = 0; round < 3; round++) {
        for (const views of net.views.values()) views.shuffle();
        net.deliver();
      }
      expect(net.faults(), `seed ${seed}`).toEqual([]);
    }
  });

  it("carry a broadcast to every member once", () => {
    const net = grow(1, 60);
    net.broadcast(7, 1);
    net.deliver();
    expect(net.received.toSorted((a, b) => a - b)).toEqual([...net.views.keys()].filter((index) => index !== 7));
  });

  it("replace failed neighbours without an exchange of peers", () => {
    const net = grow(3, 60);
    for (const views of net.views.values()) views.shuffle();
    net.deliver();
    for (let i = 30; i < 60; i++) net.fail(i);
    net.deliver();
    expect(net.faults()).toEqual([]);
    net.broadcast(0, 1);
    net.deliver();
    expect(net.received).toHaveLength(29);
  });

  it("learn from a broadcast that a member has restarted without memory", () => {
    const net = grow(4, 20);
    const before = net.views.get(5)!.active;
    net.start(5);
    expect(net.faults()).toContain(`${before[0]} has the link to 5 alone`);
    for (const peer of before) net.broadcast(peer, peer);
    net.deliver();
    expect(net.faults()).toEqual([]);
  });

  it("find a contact that starts late, when the join is repeated", () => {
    const net = new Net(5);
    const views = net.start(1);
    views.join(0);
    net.deliver();
    expect(views.active).toEqual([]);
    net.start(0);
    views.join(0);
    net.deliver();
    expect(views.active).toEqual([0]);
  });
});

describe("a tree over the links", () => {
  it("carries broadcasts of all members to each other one with hardly more than one copy", () => {
    const net = grow(1, 60, true);
    for (let id = 0; id < 200; id++) {
      net.broadcast(id % 60, id);
      net.settle();
      expect(new Set(net.received).size).toBe(59);
      expect(net.received).toHaveLength(59);
      if (id > 100) expect(net.copies).toBeLessThan(1.2 * 59);
    }
  });

  it("reaches all members after half of them have failed", () => {
    let loneMembers = 0;
    for (let seed = 1; seed <= 10; seed++) {
      const net = grow(seed, 60, true);
      for (let id = 0; id < 20; id++) {
        net.broadcast(id, id);
        net.settle();
      }
      for (let i = 30; i < 60; i++) net.fail(i);
      net.deliver();
      // Rarely, a member has no neighbour until its next shuffle: see "Partial views" in the package's README.
      const alone = [...net.views.values()].filter(({ active }) => active.length === 0);
      loneMembers += alone.length;
      for (const views of alone) views.shuffle();
      net.deliver();
      for (let id = 20; id < 40; id++) {
        net.broadcast(id % 30, id);
        net.settle();
        expect(net.received.toSorted((a, b) => a - b)).toEqual([...net.views.keys()].filter((i) => i !== id % 30));
      }
    }
    expect(loneMembers).toBeLessThanOrEqual(2);
  });
});
