/**
 * A pool with partial views for the experiment `views`. All messages take the same time and arrive in the order in which they were
 * sent. A message to a failed member is reported to its sender, as an ended TCP connection is.
 */
import type { Rng } from "@hearsay/core";
import { LinkTree } from "./link-tree.ts";
import type { TreeMessage, ViewMessage } from "./messages.ts";
import { PartialViews, type ViewSettings } from "./partial-views.ts";

type Message = ViewMessage<number> | TreeMessage;
type Known = Pick<PartialViews<number>, "active" | "passive">;

interface Member {
  readonly views: PartialViews<number>;
  readonly carrier: LinkTree<number>;
}

/** Broadcasts follow each other, so that a copy of an earlier one never arrives. */
const rememberedBroadcasts = 2;

export class ViewsPool {
  readonly #settings: ViewSettings;
  readonly #isTree: boolean;
  readonly #rng: Rng;
  /** Undefined for a failed member. */
  readonly #members: (Member | undefined)[] = [];
  readonly #from: number[] = [];
  readonly #to: number[] = [];
  readonly #messages: Message[] = [];
  #broadcasts = 0;
  /** Members that the current broadcast has reached, its copies, and the links to the last member. */
  #reached = 0;
  #copies = 0;
  #hops = 0;

  /**
   * @param isTree whether broadcasts travel through a tree, not over all links
   * @param known the views of all members, for a pool that continues another one
   */
  constructor(settings: ViewSettings, isTree: boolean, rng: Rng, known: readonly Known[] = []) {
    this.#settings = settings;
    this.#isTree = isTree;
    this.#rng = rng;
    for (const views of known) this.#add(views);
  }

  get members(): readonly (Member | undefined)[] {
    return this.#members;
  }

  /** Adds a member, which joins through the first one. */
  join(): void {
    const member = this.#add({ active: [], passive: [] });
    if (this.#members.length > 1) member.views.join(0);
    this.#deliver();
  }

  /** Each member exchanges peers once. */
  shuffle(): void {
    for (const member of this.#members) member?.views.shuffle();
    this.#deliver();
  }

  /**
   * Members fail at the same time. Their connections end, which their neighbours notice while the next broadcast is on its way.
   */
  fail(indices: readonly number[]): void {
    const ended = indices.map((index) => this.#members[index]?.views.active ?? []);
    for (const index of indices) this.#members[index] = undefined;
    for (const [i, index] of indices.entries()) {
      for (const neighbour of ended[i]!) this.#put(neighbour, index, { type: "disconnect" });
    }
  }

  /** Sends a broadcast and waits until no copy and no repair is on its way. */
  broadcast(from: number): { readonly reached: number; readonly copies: number; readonly hops: number } {
    this.#reached = 1;
    this.#copies = 0;
    this.#hops = 0;
    this.#members[from]?.carrier.broadcast(++this.#broadcasts);
    this.#deliver();
    while (this.#requestMissing()) this.#deliver();
    return { reached: this.#reached, copies: this.#copies, hops: this.#hops };
  }

  #add(known: Known): Member {
    const index = this.#members.length;
    const send = (to: number, message: Message) => this.#put(index, to, message);
    const views = new PartialViews(index, this.#settings, this.#rng, send, known);
    const member = { views, carrier: new LinkTree(views, rememberedBroadcasts, send, this.#isTree) };
    this.#members.push(member);
    return member;
  }

  /** The eager links of a tree have delivered all they can. Returns whether messages are on their way. */
  #requestMissing(): boolean {
    for (const member of this.#members) member?.carrier.requestMissing();
    return this.#messages.length > 0;
  }

  #put(from: number, to: number, message: Message): void {
    this.#from.push(from);
    this.#to.push(to);
    this.#messages.push(message);
  }

  #handle({ views, carrier }: Member, from: number, message: Message): void {
    switch (message.type) {
      case "broadcast":
        this.#copies++;
        if (!carrier.handle(from, message)) return;
        this.#reached++;
        this.#hops = Math.max(this.#hops, message.hops);
        return;
      case "prune":
      case "announce":
      case "graft":
        carrier.handle(from, message);
        return;
      default:
        views.handle(from, message);
    }
  }

  #deliver(): void {
    for (let i = 0; i < this.#messages.length; i++) {
      const from = this.#from[i]!;
      const to = this.#to[i]!;
      const message = this.#messages[i]!;
      const member = this.#members[to];
      if (member === undefined) {
        this.#members[from]?.views.handleUnreachable(to);
      } else {
        this.#handle(member, from, message);
      }
    }
    this.#from.length = 0;
    this.#to.length = 0;
    this.#messages.length = 0;
  }
}

/** The graph of the links. */
export interface Overlay {
  readonly neighbours: number;
  readonly fullPercent: number;
  /** Share of the pairs of a member's neighbours that are neighbours, too: mean of all members. */
  readonly clustering: number;
  readonly path: number;
  /** Members that some other members cannot reach over links. */
  readonly unreached: number;
}

/** Members from which the shortest paths are measured. */
const pathSources = 50;

export function overlayOf(pool: ViewsPool, rng: Rng): Overlay {
  const links = pool.members.map((member) => member?.views.active ?? []);
  const count = links.length;
  const most = links.reduce((longest, { length }) => Math.max(longest, length), 0);
  let clustering = 0;
  for (const neighbours of links) {
    let pairs = 0;
    for (const [i, a] of neighbours.entries()) {
      for (const b of neighbours.slice(i + 1)) if (links[a]!.includes(b)) pairs++;
    }
    if (neighbours.length > 1) clustering += (2 * pairs) / (neighbours.length * (neighbours.length - 1));
  }
  let hops = 0;
  let reached = 0;
  let unreached = 0;
  for (let i = 0; i < pathSources; i++) {
    const depths = depthsFrom(links, rng.below(count));
    for (const depth of depths) hops += depth;
    reached += depths.length - 1;
    unreached = Math.max(unreached, count - depths.length);
  }
  return {
    neighbours: links.reduce((sum, { length }) => sum + length, 0) / count,
    fullPercent: (100 * links.filter(({ length }) => length === most).length) / count,
    clustering: clustering / count,
    path: hops / reached,
    unreached,
  };
}

/** The links between a member and each member that it can reach, itself included. */
function depthsFrom(links: readonly (readonly number[])[], source: number): number[] {
  const queue = [source];
  const depths = [0];
  const known = new Set(queue);
  for (let i = 0; i < queue.length; i++) {
    for (const next of links[queue[i]!]!) {
      if (known.has(next)) continue;
      known.add(next);
      queue.push(next);
      depths.push(depths[i]! + 1);
    }
  }
  return depths;
}
