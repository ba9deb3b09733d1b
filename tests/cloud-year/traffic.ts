/**
 * The application's work, and the record of what its callers were told. The calls of a round depend only on the round's number and
 * on the servers that serve, so every build and every seed gets the same work.
 */
import { Dice } from "../node-swarm/dice.ts";
import type { Cloud } from "./cloud.ts";
import type { Meter } from "./rows.ts";
import type { Server } from "./server.ts";

/** The time between two rounds of calls: seconds. */
export const ROUND = 0.5;
/** The cache's entries that never change. Each further load of a page is a lost hit. */
export const PAGES = 60;
export const PAGES_PER_ROUND = 3;
/** The cache's entries that change in the database. */
const USERS = 20;
export const CLIENTS = 5;
/** Every fourth key is deleted this many rounds after its write. */
const KEY_LIFE = 20;

/** A change whose call has resolved. */
export interface Change {
  readonly server: Server;
  readonly time: number;
}

export class Traffic {
  /** The keys whose latest call has resolved. */
  readonly keys = new Map<string, Change & { readonly exists: boolean }>();
  /** A call that has not resolved may still have added. */
  readonly additions = { made: 0, resolved: [] as Change[] };
  /** The messages whose `publish` has resolved, with the time of the call. */
  readonly published = new Map<number, number>();
  readonly hits = new Map<string, number>();
  readonly #cloud: Cloud;
  readonly #meter: Meter;
  readonly #dice = new Dice(1);
  /** The version of each user in the database, and the latest version whose `cache.delete` has resolved. */
  readonly #users = Array.from({ length: USERS }, () => ({ version: 0, invalidated: 0 }));
  #rounds = 0;

  constructor(cloud: Cloud, meter: Meter) {
    this.#cloud = cloud;
    this.#meter = meter;
  }

  /** Reads all pages. Resolves to the number of loads. */
  async readAllPages(): Promise<number> {
    const { pool, serving } = this.#cloud;
    let loads = 0;
    const read = (page: number) => serving[page % serving.length]!.cache.fetch(`page/${page}`, () => ++loads);
    await pool.until(Promise.all(Array.from({ length: PAGES }, (_, page) => read(page))));
    // A `fetch` resolves before the owner has stored its value.
    await pool.advance(500);
    return loads;
  }

  /** Makes one call of each kind, and reads some pages. */
  round(): void {
    const round = this.#rounds++;
    const { serving } = this.#cloud;
    const onAnyServer = (work: (server: Server) => void) => {
      const draw = this.#dice.below(2 ** 30);
      if (serving.length > 0) work(serving[draw % serving.length]!);
    };
    const [changed, read] = [this.#dice.below(USERS), this.#dice.below(USERS)];
    onAnyServer((server) => this.#setKey(server, `order/${round}`));
    if (round % 4 === 0) onAnyServer((server) => this.#deleteKey(server, `order/${round - KEY_LIFE}`));
    onAnyServer((server) => this.#add(server));
    onAnyServer((server) => this.#changeUser(server, changed));
    onAnyServer((server) => this.#readUser(server, read));
    for (let i = 0; i < PAGES_PER_ROUND; i++)
      onAnyServer((server) => this.#readPage(server, (PAGES_PER_ROUND * round + i) % PAGES));
    onAnyServer((server) => server.call("ring.request", () => server.ring.request(`cart/${round}`, "echo", round)));
    onAnyServer((server) => this.#publish(server, round));
    onAnyServer((server) => this.#hit(server, `client/${round % CLIENTS}`));
  }

  #changeOn(server: Server): Change {
    return { server, time: this.#cloud.pool.now() };
  }

  #setKey(server: Server, key: string): void {
    void server.call(
      "shared.set",
      () => server.node.shared.set(key, "open"),
      () => this.keys.set(key, { ...this.#changeOn(server), exists: true }),
    );
  }

  #deleteKey(server: Server, key: string): void {
    if (!this.keys.delete(key)) return;
    void server.call(
      "shared.delete",
      () => server.node.shared.delete(key),
      () => this.keys.set(key, { ...this.#changeOn(server), exists: false }),
    );
  }

  #add(server: Server): void {
    this.additions.made++;
    void server.call(
      "counter.add",
      () => server.node.counter("total").add(1),
      () => this.additions.resolved.push(this.#changeOn(server)),
    );
  }

  #changeUser(server: Server, id: number): void {
    const user = this.#users[id]!;
    const version = ++user.version;
    void server.call(
      "cache.delete",
      () => server.cache.delete(`user/${id}`),
      () => {
        user.invalidated = Math.max(user.invalidated, version);
      },
    );
  }

  #readUser(server: Server, id: number): void {
    const user = this.#users[id]!;
    const read = async () => {
      const oldest = user.invalidated;
      const version = await server.cache.fetch(`user/${id}`, () => user.version);
      return version < oldest;
    };
    void server.call("cache.fetch", read, (isStale) => {
      if (isStale) this.#meter.add("stale reads", `user/${id} on ${server.node.name}`);
    });
  }

  #readPage(server: Server, page: number): void {
    const load = () => {
      this.#meter.add("lost hits", `page/${page} on ${server.node.name}`);
      return page;
    };
    void server.call("cache.fetch", () => server.cache.fetch(`page/${page}`, load));
  }

  #publish(server: Server, message: number): void {
    const now = this.#cloud.pool.now();
    void server.call(
      "publish",
      () => server.news.publish(message),
      () => this.published.set(message, now),
    );
  }

  #hit(server: Server, client: string): void {
    this.hits.set(client, (this.hits.get(client) ?? 0) + 1);
    void server.call("limiter hit", () => server.limiter.increment(client));
  }
}
