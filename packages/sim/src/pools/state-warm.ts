/**
 * Creates nodes that hold each other's keys from the start, without the millions of messages that spreading them would
 * take. It uses only public methods of the machines. A collector, which is a copy of the first node, fetches the keys of
 * every other node by an ordinary exchange. Its reply to a new node is then passed to all nodes. This reply is decoded
 * once: the nodes share the values, which none may modify.
 */
import type { Endpoint, Rng } from "@hearsay/core";
import { decodeStateMessage } from "@hearsay/features/state/protocol/codec/decode";
import type { StateConfig } from "@hearsay/features/state/protocol/config/config";
import type { StateDecoder } from "@hearsay/features/state/protocol/model/types";
import { ReplicatedState } from "@hearsay/features/state/protocol/replicated-state";
import { encodeUtf8 } from "@hearsay/wire";

/** Keys and values of a pool. */
export interface Contents {
  /** Keys in each node's own map. */
  readonly keysPerNode: number;
  /** Keys in the shared map, written by the first node. */
  readonly sharedKeys: number;
  readonly valueBytes: number;
}

interface WarmOptions {
  readonly members: readonly { readonly name: string; readonly endpoint: Endpoint }[];
  readonly config: StateConfig;
  readonly contents: Contents;
  /** Wall-clock time at world time 0: ms since 1970. */
  readonly wallStartMs: number;
  readonly rng: Rng;
}

interface Warm {
  /** Not started yet. */
  readonly states: readonly ReplicatedState[];
  /** Size of the message with the complete state. */
  readonly fullStateBytes: number;
}

/** Times of the preparation, before the world starts at 0: world ms. */
const writtenAt = -3_600_000;
const askedAt = -1_800_000;
const answerAt = -1;
/** Limit on the messages of an exchange, which needs at most seven. */
const mostMessages = 16;
/** Gossip rounds after which a writer without peers has nothing left to send. */
const drainRounds = 3;
const nowhere: Endpoint = { address: "", port: 0 };

/**
 * Measured heap use of a pool: each node keeps a record of every other node and of each of that node's keys. The values
 * are shared.
 */
const bytesPerPair = 900;
const bytesPerPairAndKey = 60;
const bytesPerSharedKey = 300;
const baseMb = 300;

/** Heap that a pool may need: MiB. */
export function stateHeapMb(nodes: number, { keysPerNode, sharedKeys }: Omit<Contents, "valueBytes">): number {
  const perNode = nodes * (bytesPerPair + bytesPerPairAndKey * keysPerNode) + bytesPerSharedKey * sharedKeys;
  return Math.ceil(baseMb + (nodes * perNode) / 2 ** 20);
}

export function ownKey(index: number): string {
  return `key-${index}`;
}

export function sharedKey(index: number): string {
  return `shared-${String(index).padStart(4, "0")}`;
}

/** A value of at least `bytes` bytes that identifies its write: the text, then dots. */
export function valueFor(text: string, bytes: number): Uint8Array {
  const value = new Uint8Array(Math.max(bytes, text.length)).fill(0x2e);
  value.set(encodeUtf8(text));
  return value;
}

export class WarmStart {
  readonly #options: WarmOptions;
  /** The message with the complete state, and its decoded form. */
  #answer: Uint8Array | undefined;
  #reading: ReturnType<StateDecoder> = "empty";

  constructor(options: WarmOptions) {
    this.#options = options;
  }

  /** Yields 1 for each node: a thousand nodes take a while. */
  *run(): Generator<number, Warm, void> {
    const { members, config } = this.#options;
    const states = members.map((_, i) => this.#node(i));
    const everything = this.#collect(states);
    this.#answer = everything;
    this.#reading = decodeStateMessage(everything, config.maxValueBytes, Number.POSITIVE_INFINITY);
    for (const state of states) {
      this.#notify(state, everything);
      yield 1;
    }
    this.#answer = undefined;
    return { states, fullStateBytes: everything.length };
  }

  /** A node with its own keys, which no other node knows yet, and with no pending broadcasts. */
  #node(index: number): ReplicatedState {
    const { members, config } = this.#options;
    const state = this.#state(members[index]!.name, config);
    this.#write(state, state.name);
    // Without peers, the pending broadcasts and reminders are dropped.
    for (let round = 1; round <= drainRounds; round++)
      state.handleTimeout(writtenAt + 2 * round * config.gossipIntervalMs);
    return state;
  }

  #state(name: string, config: Partial<StateConfig>, kind = ""): ReplicatedState {
    return new ReplicatedState({
      name,
      generation: this.#options.wallStartMs,
      rng: this.#options.rng.fork(`state ${name}${kind}`),
      config,
      decode: (bytes, most, items) => (bytes === this.#answer ? this.#reading : decodeStateMessage(bytes, most, items)),
    });
  }

  #write(state: ReplicatedState, name: string): void {
    const { keysPerNode, valueBytes } = this.#options.contents;
    const value = valueFor(`${name} 0`, valueBytes);
    for (let i = 0; i < keysPerNode; i++) state.set(ownKey(i), value, writtenAt);
  }

  /** The message that sends the complete state to a new node. */
  #collect(states: readonly ReplicatedState[]): Uint8Array {
    const { members, contents, wallStartMs, config } = this.#options;
    // Requests everything, sends no gossip of its own, and has no limit on message sizes.
    const asking = { ...config, mode: "pull", gossipNodes: 0, maxStreamBytes: Number.MAX_SAFE_INTEGER } as const;
    const collector = this.#state(members[0]!.name, asking, " twin");
    this.#write(collector, collector.name);
    introduce(collector, members);
    collector.start(askedAt, wallStartMs + askedAt);
    const value = valueFor(`${collector.name} 0`, contents.valueBytes);
    for (let i = 0; i < contents.sharedKeys; i++) collector.setShared(sharedKey(i), value, askedAt);
    const question = openingOf(collector);
    for (const [i, state] of states.entries()) if (i > 0) converse(question, state, collector);
    const newcomer = this.#state("newcomer", asking);
    introduce(newcomer, members);
    newcomer.start(askedAt, wallStartMs + askedAt);
    return converse(openingOf(newcomer), collector, newcomer);
  }

  #notify(state: ReplicatedState, everything: Uint8Array): void {
    const { members, wallStartMs } = this.#options;
    introduce(state, members);
    state.setWallClock(wallStartMs + answerAt, answerAt);
    state.preload(members[0]!.endpoint, everything, answerAt);
    drain(state);
  }
}

/** Adds all members as peers; a state ignores its own name. */
function introduce(state: ReplicatedState, members: WarmOptions["members"]): void {
  for (const { name, endpoint } of members) state.setPeer(name, endpoint, "alive", writtenAt);
}

/** First message of the state's first sync round. */
function openingOf(state: ReplicatedState): Uint8Array {
  const out = { buffer: new Uint8Array(state.config.maxPacketBytes), length: 0, to: nowhere };
  state.handleTimeout(askedAt + 2 * state.config.syncIntervalMs);
  if (!state.pollTransmit(out)) throw new Error(`${state.name} did not start an anti-entropy round`);
  const opening = out.buffer.slice(0, out.length);
  while (state.pollTransmit(out)) {
    // Drop the same request to further peers.
  }
  return opening;
}

/** Runs an exchange without limits on message sizes. Returns the last message. */
function converse(opening: Uint8Array, asked: ReplicatedState, asker: ReplicatedState): Uint8Array {
  let last = opening;
  for (let i = 0; i < mostMessages; i++) {
    const now = askedAt + 2 * asker.config.syncIntervalMs;
    const answer = (i % 2 === 0 ? asked : asker).handleStreamRequest(nowhere, last, now);
    if (answer === undefined) return last;
    last = answer;
  }
  throw new Error(`the anti-entropy round between ${asked.name} and ${asker.name} did not finish`);
}

/** Drops events from before the start of the world. */
function drain(state: ReplicatedState): void {
  while (state.pollEvent() !== undefined) {
    // Discard the event.
  }
}
