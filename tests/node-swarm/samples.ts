/** The samples of the guides' first parts, as the program of a shop's servers. `SampleChecker` runs them. */
import type { Ring } from "hearsay";
import type { Cache } from "hearsay/cache";
import type { ExpressStore } from "hearsay/rate-limit";
import type { Context, Process } from "./checker.ts";

/** The time in which a write, an addition or a message reaches all servers: ms. */
const SPREAD_MS = 5000;
/** The `ttl` of an order's or a user's data: ms. */
const TTL_MS = 20_000;
const USERS = 40;

export interface Shop {
  readonly run: Context;
  /** The next of the servers that take orders. */
  anyServer(): Process;
  /** Reports a wrong result of this sample. */
  expect(isRight: boolean, text: string): void;
}

/** A login has ended before the next one begins. */
const ORDERS_PER_LOGIN = 20;

export interface Sample {
  /** Sets a new server up, before it is ready. */
  onStart?(server: Process): unknown;
  /** All ready servers run this at the same moment, every ten seconds. */
  onTick?(server: Process): Promise<unknown>;
  /** One server gets each order. Orders are numbered. */
  onOrder?(server: Process, order: number): Promise<unknown>;
}

/** The times of the additions to one counter, each of which adds 1. */
class Additions {
  readonly #shop: Shop;
  readonly #times: number[] = [];

  constructor(shop: Shop) {
    this.#shop = shop;
  }

  note(): void {
    this.#times.push(this.#shop.run.pool.now());
  }

  check({ api, name }: Process, counter: string): void {
    const spreadAt = this.#shop.run.pool.now() - SPREAD_MS;
    const least = this.#times.findLastIndex((at) => at <= spreadAt) + 1;
    const total = api.counter(counter).value();
    const text = `${name} reads ${total} for ${counter} instead of ${least} to ${this.#times.length}`;
    this.#shop.expect(total >= least && total <= this.#times.length, text);
  }
}

export const samples = {
  /** docs/guides/counters.md, "Count across the pool". */
  total(shop) {
    const additions = new Additions(shop);
    return {
      onOrder({ api }) {
        additions.note();
        return api.counter("orders").add();
      },
      onTick: async (server) => additions.check(server, "orders"),
    };
  },

  /** The same, with `delete`. The pool keeps its latest 16,384 marks, which a history does not reach. */
  carts: ({ run, anyServer, expect }) => ({
    async onOrder({ api }, order) {
      const cart = `cart/${order % (2 * USERS)}`;
      await api.counter(cart).add();
      await run.sleep(500);
      await api.counter(cart).delete();
      await run.sleep(SPREAD_MS);
      const reader = anyServer();
      expect(reader.api.counter(cart).value() === 0n, `${reader.name} still has ${cart}`);
    },
  }),

  /** docs/guides/counters.md, "Count per minute". */
  minutes(shop) {
    const { run } = shop;
    const { routes } = run.history.shop!;
    const additions = new Map<number, Additions>();
    const countedMinutes = new Map<Process, number>();
    return {
      async onTick(server) {
        const minute = Math.floor((run.pool.now() + server.machine.spec.clockOffsetMs!) / 60_000);
        additions.get(minute - 1)?.check(server, `requests/${routes - 1}/${minute - 1}`);
        if (countedMinutes.get(server) === minute) return;
        countedMinutes.set(server, minute);
        if (!additions.has(minute)) additions.set(minute, new Additions(shop));
        additions.get(minute)!.note();
        const count = (route: number) => server.api.counter(`requests/${route}/${minute}`).add(1, { ttl: 180_000 });
        await Promise.all(Array.from({ length: routes }, (_, route) => count(route)));
      },
    };
  },

  /** The same, with a counter for each order. */
  parts: ({ run, anyServer, expect }) => ({
    async onOrder({ api }, order) {
      await api.counter(`parts/${order}`).add(1, { ttl: TTL_MS });
      await run.sleep(SPREAD_MS);
      const reader = anyServer();
      expect(reader.api.counter(`parts/${order}`).value() === 1n, `${reader.name} lacks parts/${order}`);
    },
  }),

  /** docs/guides/counters.md, "Average a value over the members". */
  load({ run, expect }) {
    const loads = new Map<Process, () => number | undefined>();
    return {
      onStart(server) {
        const load = server.api.aggregate("load", () => 2);
        loads.set(server, () => load.read()?.mean);
      },
      async onTick(server) {
        const mean = loads.get(server)!();
        const isRight = mean === undefined ? run.pool.now() < server.startedAt + 100_000 : Math.abs(mean - 2) < 0.01;
        expect(isRight, `${server.name} reads a mean of ${mean}`);
      },
    };
  },

  /** docs/guides/replicated-state.md, "Share a setting" and "React to changes". */
  sessions({ run, anyServer, expect }) {
    /** The deletion of an absent key spares a later write, whichever clock is ahead. A server remembers such keys, so the name is reused. */
    async function logInAfterLogout(): Promise<void> {
      await anyServer().api.shared.delete("login");
      await run.sleep(1000);
      await anyServer().api.shared.set("login", true);
      await run.sleep(SPREAD_MS);
      const reader = anyServer();
      expect(await reader.api.shared.delete("login"), `${reader.name} lacks the login`);
    }
    return {
      onTick: ({ api }) => api.shared.set("feature/search", { enabled: true }),
      async onOrder({ api }, order) {
        const key = `order/${order}/status`;
        const changes = api.shared.watch(`order/${order}/`, { initial: true });
        await anyServer().api.shared.set(key, "paid", { ttl: TTL_MS });
        for await (const { after } of changes) {
          expect(after === "paid", `${key} has changed to ${after}`);
          break;
        }
        await run.sleep(SPREAD_MS);
        const reader = anyServer();
        expect(reader.api.shared.get(key) === "paid", `${reader.name} lacks ${key}`);
        if (order % 2 === 0) await reader.api.shared.delete(key);
        if (order % ORDERS_PER_LOGIN === 0) await logInAfterLogout();
      },
    };
  },

  /** docs/guides/replicated-state.md, "Report a value for each member". */
  ownKeys: ({ run, anyServer, expect }) => ({
    onTick: ({ api }) => api.state.set("load", { at: run.pool.now() }),
    async onOrder(server, order) {
      const key = `order/${order}`;
      await server.api.state.set(key, order);
      await run.sleep(SPREAD_MS);
      if (server.ending) return;
      const reader = anyServer();
      expect(reader.api.state.of(server.api.name).get(key) === order, `${reader.name} lacks ${key} of ${server.name}`);
      await server.api.state.delete(key);
    },
  }),

  /** docs/guides/channels.md, "Learn of a loss at once". */
  invalidation({ run, anyServer, expect }) {
    const received = new Map<Process, Set<unknown>>();
    return {
      async onStart(server) {
        const onMissed = () => expect(false, `${server.name} has missed messages`);
        const keys = server.api.channel("invalidate").subscribe({ onMissed });
        await keys.ready;
        received.set(server, new Set());
        void (async () => {
          for await (const { value } of keys) received.get(server)!.add(value);
        })();
      },
      onTick: ({ api }) => api.channel("invalidate").publish("prices"),
      async onOrder({ api }, order) {
        const reader = anyServer();
        const keys = received.get(reader);
        await api.channel("invalidate").publish(order);
        await run.sleep(SPREAD_MS);
        if (keys && !reader.ending) expect(keys.has(order), `${reader.name} lacks message ${order}`);
      },
    };
  },

  /** docs/guides/channels.md, "Publish a message", with a channel for each order. */
  replies: ({ anyServer, expect }) => ({
    async onOrder(server, order) {
      const messages = server.api.channel(`order/${order}`).subscribe();
      await messages.ready;
      await anyServer().api.channel(`order/${order}`).publish(order);
      const { value: message } = await messages.next();
      if (!server.ending) expect(message?.value === order, `${server.name} lacks the reply to order ${order}`);
      messages.close();
    },
  }),

  /** The same, with a channel for each user. Most users are offline. */
  notifications: ({ run, expect }) => ({
    async onOrder(server, order) {
      const channel = server.api.channel(`user/${(7 * order) % USERS}`);
      if (order % 3 > 0) return channel.publish(order);
      const messages = channel.subscribe({ onMissed: () => expect(false, `${server.name} has missed messages`) });
      void run.sleep(TTL_MS).then(() => messages.close());
      for await (const { restarted } of messages) expect(!restarted, `${server.name} is told of a restart`);
    },
  }),

  /** docs/guides/requests.md, "Ask all members". A member that has just begun to leave refuses requests. */
  requests: ({ run, expect }) => ({
    onStart: ({ api }) => api.handle("name", () => api.name),
    async onOrder({ api }, order) {
      if (order % 5 > 0) return;
      const names = api.alive({}, { self: true }).map(({ name }) => name);
      const replies = await Promise.all(names.map((name) => api.request(name, "name").catch(({ code }) => code)));
      for (const [i, name] of names.entries()) {
        const isGone = replies[i] === "MEMBER_GONE" && !run.nodes.some(({ machine }) => machine.name === name);
        expect(isGone || replies[i] === name, `the request to ${name} ends with ${replies[i]}`);
      }
    },
  }),

  /** docs/guides/sharding.md. */
  sharding({ expect }) {
    const rings = new Map<Process, Ring>();
    return {
      onStart(server) {
        rings.set(server, server.api.ring());
        server.api.handle("serve", (user) => user);
      },
      async onOrder(server, order) {
        const user = `user:${order % USERS}`;
        const reply = await rings.get(server)!.request(user, "serve", user);
        expect(reply === user, `the owner of ${user} replies ${reply}`);
      },
    };
  },

  /** docs/guides/cache.md, with "Invalidate an entry". */
  cache({ run, expect }) {
    const caches = new Map<Process, Cache<string>>();
    return {
      onStart: (server) =>
        caches.set(server, run.library.createCache<string>(server.api, { name: "orders", maxBytes: 2 ** 26 })),
      onTick: (server) => caches.get(server)!.fetch("prices", async (key) => key, { ttl: TTL_MS }),
      async onOrder(server, order) {
        const [cache, key] = [caches.get(server)!, `order/${order}`];
        const value = await cache.fetch(key, async () => key, { ttl: TTL_MS });
        expect(value === key, `${server.name} gets ${value} for ${key}`);
        if (order % 2 === 0) await cache.delete(key);
      },
    };
  },

  /** docs/guides/rate-limit.md. Each client comes twice. */
  rateLimit({ run, anyServer, expect }) {
    const stores = new Map<Process, ExpressStore>();
    return {
      onStart(server) {
        stores.set(server, run.createStore(server.api, {}));
        stores.get(server)!.init({ windowMs: TTL_MS });
      },
      async onOrder(server, order) {
        await stores.get(server)!.increment(`client/${order}`);
        await run.sleep(1000);
        const { totalHits } = await stores.get(anyServer())!.increment(`client/${order}`);
        expect(totalHits === 2, `client/${order} has ${totalHits} hits instead of 2`);
      },
    };
  },

  /** docs/guides/scheduled-jobs.md. */
  job({ run, expect }) {
    const everyMs = 10_000;
    let lastTick: number | undefined;
    return {
      onStart: (server) =>
        run.library.schedule(server.api, "report", { everyMs }, ({ time }) => {
          const gapMs = time.getTime() - (lastTick ?? time.getTime() - everyMs);
          expect(gapMs === everyMs, `${server.name} runs a tick that is ${gapMs} ms after the last one`);
          lastTick = time.getTime();
        }),
      async onTick() {
        const idleMs = run.pool.now() - (lastTick ?? run.started[0]!.startedAt);
        expect(idleMs < 2 * everyMs, `the job has not run for ${idleMs} ms`);
      },
    };
  },
} satisfies Record<string, (shop: Shop) => Sample>;

export type SampleName = keyof typeof samples;
