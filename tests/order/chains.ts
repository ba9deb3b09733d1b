/**
 * Random chains of writes, messages and reactions, with the promise of docs/start/guarantees.md#writes-and-messages. Each chain has one
 * shared key, which only the member with its turn writes. A turn passes on by a request, a ring's request, a reply or a channel.
 */
import type { HearsayNode } from "hearsay";
import type { Dice } from "../node-swarm/dice.ts";

/** Most messages of a chain, not counting the replies. */
const MAX_MESSAGES = 6;

export interface ChainHost {
  readonly dice: Dice;
  now(): number;
  /** The nodes that may get a turn. */
  nodes(): readonly HearsayNode[];
  /** Whether the promise covers a message that was sent at this time. */
  wereConnected(sender: HearsayNode, receiver: HearsayNode, since: number, way: keyof Chains["judged"]): boolean;
  /** Whether the sender had just restarted at this time, with a clock that was set back. */
  isBehindPredecessor?(sender: HearsayNode, at: number): boolean;
  report(kind: string, text: string): void;
}

interface Chain {
  readonly key: string;
  /** The values of the key, in causal order. Undefined: a deletion. */
  readonly values: (number | undefined)[];
  lastWriter?: HearsayNode;
  messagesLeft: number;
  /** False after a failed call, whose handler may still write, and after a message that the promise does not cover. */
  isOrdered: boolean;
}

/** A process, with its latest writes. */
interface Writer {
  readonly node: HearsayNode;
  readonly counter: string;
  additions: number;
  status: number;
}

/** The facts that the receiver of a message has to find. The message itself is the index of these facts. */
interface Message {
  readonly chain: Chain;
  readonly sender: Readonly<Writer>;
  readonly sentAt: number;
  /** The place of the sender's write in `Chain.values`, if it has just written the key. */
  readonly place: number | undefined;
  /** The subscriber that has the next turn. */
  readonly heir?: string;
}

export class Chains {
  /** The number of judged messages, by their way. */
  readonly judged = { request: 0, ring: 0, reply: 0, channel: 0 };
  readonly #host: ChainHost;
  readonly #chains: Chain[] = [];
  readonly #messages: Message[] = [];
  readonly #writers = new Map<HearsayNode, Writer>();

  constructor(host: ChainHost) {
    this.#host = host;
  }

  /** Runs the program on a new process. */
  serve(node: HearsayNode): void {
    this.#writers.set(node, { node, counter: `turns/${this.#writers.size}`, additions: 0, status: 0 });
    for (const way of ["request", "ring"] as const)
      node.handle(way, async (id: number) => {
        const { chain } = this.#judge(way, node, id);
        if (!(await this.#passOn(node, chain))) return null;
        return this.#messages.push(await this.#write(node, chain)) - 1;
      });
    void this.#subscribe(node).catch(() => {});
  }

  begin(node: HearsayNode): void {
    const messagesLeft = 1 + this.#host.dice.below(MAX_MESSAGES);
    const chain = { key: `task/${this.#chains.length}`, values: [], messagesLeft, isOrdered: true };
    this.#chains.push(chain);
    void this.#finish(node, chain);
  }

  /** Describes each key whose last write has lost. */
  *lostWrites(): Iterable<string> {
    for (const { key, values, isOrdered } of this.#chains)
      for (const node of isOrdered ? this.#host.nodes() : []) {
        const held = valueAt(node, key);
        if (held !== values.at(-1))
          yield `${node.name} holds ${held} in ${key}, after the writes ${values.map(String)}`;
      }
  }

  get orderedCount(): number {
    return this.#chains.filter(({ isOrdered }) => isOrdered).length;
  }

  /** A killed process may take its writes with it. */
  onKill(node: HearsayNode): void {
    for (const chain of this.#chains) if (chain.lastWriter === node) chain.isOrdered = false;
  }

  async #subscribe(node: HearsayNode): Promise<void> {
    for await (const { value } of node.channel<number>("turns").subscribe()) {
      const { chain, heir } = this.#judge("channel", node, value);
      if (heir === node.name) void this.#finish(node, chain);
    }
  }

  async #finish(node: HearsayNode, chain: Chain): Promise<void> {
    try {
      if (await this.#passOn(node, chain)) await this.#write(node, chain);
    } catch {
      chain.isOrdered = false;
    }
  }

  /** Writes and sends until the chain has no messages left. Resolves to whether this node has the turn again. */
  async #passOn(node: HearsayNode, chain: Chain): Promise<boolean> {
    const { dice } = this.#host;
    while (chain.messagesLeft > 0) {
      chain.messagesLeft--;
      const heir = dice.pick(this.#host.nodes()).name;
      const way = dice.pick(["request", "request", "ring", "channel"]);
      const id = this.#messages.push({ ...(await this.#write(node, chain)), heir }) - 1;
      if (way === "channel") {
        await node.channel("turns").publish(id);
        return false;
      }
      const reply = await (way === "ring"
        ? node.ring().request<number | null>(`${chain.key}/${id}`, way, id)
        : node.request<number | null>(heir, way, id));
      if (reply === null) return false;
      this.#judge("reply", node, reply);
      if (dice.chance(50)) break;
    }
    return true;
  }

  /** Makes some writes, or none. */
  async #write(node: HearsayNode, chain: Chain): Promise<Message> {
    const { dice } = this.#host;
    const writer = this.#writers.get(node)!;
    let place: number | undefined;
    if (dice.chance(60)) {
      const value = dice.chance(30) ? undefined : chain.values.length;
      const padding = "x".repeat(dice.pick([0, 0, 0, 0, 0, 200, 2000, 6000]));
      place = chain.values.push(value) - 1;
      chain.lastWriter = node;
      await (value === undefined ? node.shared.delete(chain.key) : node.shared.set(chain.key, { value, padding }));
    }
    if (dice.chance(30)) {
      const status = this.#messages.length;
      await node.state.set("status", status);
      writer.status = Math.max(writer.status, status);
    }
    if (dice.chance(30)) {
      await node.counter(writer.counter).add();
      writer.additions++;
    }
    return { chain, sender: { ...writer }, sentAt: this.#host.now(), place };
  }

  #judge(way: keyof Chains["judged"], node: HearsayNode, id: number): Message {
    const message = this.#messages[id]!;
    const { chain, sender, sentAt, place, heir = node.name } = message;
    if (!this.#host.wereConnected(sender.node, node, sentAt, way)) {
      if (way !== "channel" || heir === node.name) chain.isOrdered = false;
      return message;
    }
    this.judged[way]++;
    const report = (kind: string, held: unknown, wanted: unknown) =>
      this.#host.report(
        `order: ${kind}`,
        `${node.name} reads ${held} instead of ${wanted} at a ${way} of ${sender.node.name}`,
      );
    const value = valueAt(node, chain.key);
    if (chain.isOrdered && place !== undefined && !chain.values.slice(place).includes(value))
      report("shared key", `${value} in ${chain.key}`, chain.values[place]);
    const status = node.state.of(sender.node.name).get<number>("status") ?? 0;
    if (status < sender.status && !this.#host.isBehindPredecessor?.(sender.node, sentAt))
      report("own key", status, sender.status);
    const count = node.counter(sender.counter).value();
    if (count < sender.additions) report("count", count, sender.additions);
    return message;
  }
}

function valueAt(node: HearsayNode, key: string): number | undefined {
  return node.shared.get<{ value: number }>(key)?.value;
}
