/** Counts how the clients of an agent use channels. A pool has no list of its channels: a member knows only those that it uses. */
import type { Scope } from "@hearsay/node/api/serf-api";

interface Use {
  readonly name: string;
  readonly scope: Scope;
  listeners: number;
  published: number;
  delivered: number;
}

/** Beyond this number, the channel without a listener that was used least recently is forgotten. */
const MOST_CHANNELS = 1024;

export class ChannelUses {
  readonly #uses = new Map<string, Use>();

  list(): Use[] {
    return [...this.#uses.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  of(name: string, scope: Scope): Use {
    const key = `${scope} ${name}`;
    const use = this.#uses.get(key) ?? { name, scope, listeners: 0, published: 0, delivered: 0 };
    this.#uses.delete(key);
    for (const [old, { listeners }] of this.#uses) {
      if (this.#uses.size < MOST_CHANNELS) break;
      if (listeners === 0) this.#uses.delete(old);
    }
    this.#uses.set(key, use);
    return use;
  }

  /** Passes the messages of a subscription on, and counts them and their listener. */
  async *counted<T>(name: string, scope: Scope, messages: AsyncIterable<T>): AsyncGenerator<T> {
    const use = this.of(name, scope);
    use.listeners++;
    try {
      for await (const message of messages) {
        use.delivered++;
        yield message;
      }
    } finally {
      use.listeners--;
    }
  }
}
