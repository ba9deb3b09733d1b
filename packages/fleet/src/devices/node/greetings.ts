/** Greets the home gateway of a device. A greeting exchanges reports, orders and the addresses of peers. */

import { type Endpoint, emptyBytes, equalBytes, formatEndpoint } from "@hearsay/core";
import { ACCOUNT_KEY_REMEDY } from "@hearsay/node/log/drop-text";
import { resolveTarget } from "@hearsay/node/network/resolve";
import { DEFAULT_PORT } from "@hearsay/node/options/options";
import { decodeGreetingReply, type GreetingReply } from "../protocol/messages.ts";
import type { DeviceContext } from "./device-context.ts";
import type { OrdersContext } from "./duties.ts";

/** Time limit for connecting to a gateway, and again for its reply: ms. */
export const greetingMs = 5000;
/** Time until a device that has not reached any gateway tries again, while it has something to do: ms. Less if `awakeMs` is short. */
const retryMs = 10_000;
/** Devices that are greeted if no gateway answers. */
const devicesGreeted = 3;

interface GreetingHandler {
  /** The report of the device for its home gateway. */
  report(): Uint8Array;
  onOrders(orders: Uint8Array, exchange: OrdersContext["exchange"]): void;
  /** The next greeting is due earlier than before. */
  onEarlier(): void;
}

export class Greetings {
  readonly #context: DeviceContext;
  readonly #handler: GreetingHandler;
  readonly #waiters: (() => void)[] = [];
  /** Whether a gateway or a device has answered since the wake-up. */
  hasContact = false;
  /** The gateway or device that has answered last. */
  answeredBy: Endpoint | undefined;
  /** Checksum of the published files in the last reply. */
  filesChecksum = 0;
  #lastReport: Uint8Array = emptyBytes;
  /** When a gateway has answered last. */
  lastContact: Date | undefined;
  /** Time of the next greeting. */
  dueAt = 0;

  constructor(context: DeviceContext, handler: GreetingHandler) {
    this.#context = context;
    this.#handler = handler;
  }

  /** Whether the report has changed since the last greeting, and a gateway can be expected to answer. */
  get hasNewReport(): boolean {
    return this.hasContact && !equalBytes(this.#handler.report(), this.#lastReport);
  }

  onWakeUp(now: number): void {
    this.hasContact = false;
    this.dueAt = now;
  }

  /** Greets the home gateway. If no gateway answers, greets other devices. */
  async greet(): Promise<void> {
    const { book, time } = this.#context;
    const hasGateway = await this.#findHome();
    if (!hasGateway) {
      for (const { endpoint } of book.awake(time.now()).slice(0, devicesGreeted)) {
        if (!(await this.#exchange(endpoint, false))) book.onSilent(formatEndpoint(endpoint));
      }
    }
    if (this.hasContact) this.wakeWaiters();
  }

  /** No peer has answered: greets again soon. */
  retry(): void {
    const { rng, settings, time } = this.#context;
    this.hasContact = false;
    const pauseMs = rng.jitter(Math.min(retryMs, settings.awakeMs / 4), 0.3);
    this.dueAt = Math.min(this.dueAt, time.now() + pauseMs);
    this.#handler.onEarlier();
  }

  /** Resolves when a gateway or a device has answered a greeting, or the device is closed. */
  next(): Promise<void> {
    if (this.#context.closed.aborted) return Promise.resolve();
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** Resolves the promises of `next`. */
  wakeWaiters(): void {
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  async #findHome(): Promise<boolean> {
    const { book, closed, logger, platform, settings } = this.#context;
    const tried = new Set<string>();
    const greetFirst = async (endpoints: readonly Endpoint[]): Promise<boolean> => {
      for (const endpoint of endpoints) {
        const address = formatEndpoint(endpoint);
        if (closed.aborted || tried.has(address)) continue;
        tried.add(address);
        if (await this.#greetHome(endpoint)) return true;
        book.onSilent(address);
      }
      return false;
    };
    if (await greetFirst(book.gateways().map(({ endpoint }) => endpoint))) return true;
    const seeds: Endpoint[] = [];
    for (const seed of settings.seeds) {
      const { resolver } = platform;
      const context = { resolver, defaultPort: DEFAULT_PORT, reach: "both", signal: closed } as const;
      try {
        seeds.push(...(await resolveTarget(seed, context)));
      } catch (error) {
        if (!closed.aborted) logger?.warn({ seed }, error instanceof Error ? error.message : String(error));
      }
    }
    const shuffled = seeds.map((seed) => ({ seed, rank: this.#context.rng.float() })).sort((a, b) => a.rank - b.rank);
    if (await greetFirst(shuffled.map(({ seed }) => seed))) return true;
    const rule =
      "a gateway is an agent started with -devices, and the device must use the same encryption key and label";
    const hint = settings.usesAccountKey ? `${rule}; ${ACCOUNT_KEY_REMEDY}` : rule;
    if (!closed.aborted) logger?.warn({}, `no gateway responded; tried ${[...tried].join(", ")} (${hint})`);
    return false;
  }

  /** Greets a gateway, and the home gateway if that is another one. Returns whether the first one has answered. */
  async #greetHome(gateway: Endpoint): Promise<boolean> {
    const reply = await this.#exchange(gateway, false);
    if (!reply?.isGateway) return false;
    const home = reply.peers.find(({ schedule }) => schedule === undefined)?.endpoint;
    if (reply.isHome) this.#obey(reply.orders, gateway);
    else if (home === undefined || !(await this.#greetAsHome(home, false))) await this.#greetAsHome(gateway, true);
    return true;
  }

  async #greetAsHome(gateway: Endpoint, isHomeSilent: boolean): Promise<boolean> {
    const reply = await this.#exchange(gateway, isHomeSilent);
    if (reply?.isHome) this.#obey(reply.orders, gateway);
    return reply?.isHome ?? false;
  }

  #obey(orders: Uint8Array, home: Endpoint): void {
    if (orders.length === 0) return;
    this.#handler.onOrders(orders, async (report) => (await this.#exchange(home, true, report))?.orders);
  }

  /** Sends one greeting. Undefined: no answer. */
  async #exchange(
    to: Endpoint,
    isHomeSilent: boolean,
    report = this.#handler.report(),
  ): Promise<GreetingReply | undefined> {
    const { book, network, schedule, time } = this.#context;
    const peers = book.sample();
    const body = await network.request(to, { kind: "greeting", isHomeSilent, report, peers }, greetingMs);
    const reply = body && decodeGreetingReply(body, time.now());
    if (reply === undefined) return undefined;
    this.hasContact = true;
    this.answeredBy = to;
    this.filesChecksum = reply.files;
    if (reply.isGateway) {
      book.onGateway({ endpoint: to, schedule: undefined });
      this.lastContact = new Date(time.wallNow());
    }
    book.merge(reply.peers, schedule.announced, peers);
    // Reports about further roll-outs are sent with the orders' `exchange`.
    if (reply.isHome && equalBytes(report, this.#handler.report())) this.#lastReport = report;
    return reply;
  }
}
