/**
 * Joins one address with a push/pull. If this node's advertised address is still unchecked, a trial connection and pings come first.
 * Each push/pull and each trial is pending until the protocol machine reports its result, or the engine closes.
 */

import { type Endpoint, formatEndpoint, type SwimEvent } from "@hearsay/core";
import { closedError } from "../api/errors.ts";
import { ACCOUNT_KEY_REMEDY, dropText, dropTexts } from "../log/drop-text.ts";
import { isLoopback } from "../network/advertise.ts";
import { lacksDescriptor, systemWords } from "../network/system-words.ts";
import { beyondLoopback } from "../options/loopback-rule.ts";
import type { AddressWatch } from "./address-watch.ts";
import type { JoinEngine, JoinOptions } from "./engine-options.ts";
import { isKeyMismatch, type JoinFailure } from "./join-failure.ts";

/** The join at one address. Resolves to the failure, or to undefined after a success. */
export type Exchange = Promise<JoinFailure | undefined>;

type Waiter = { resolve(error: JoinFailure | undefined): void; reject(error: Error): void };

export class JoinExchanges {
  readonly #engine: JoinEngine;
  readonly #options: Pick<JoinOptions, "settings" | "swim" | "join">;
  readonly #address: AddressWatch;
  /** The pending push/pulls, by the id of their `join-result` event. */
  readonly #joins = new Map<number, Waiter>();
  readonly #trials = new Set<Waiter>();
  /** The joins at seeds that are under way, by address. */
  readonly #openSeeds = new Map<string, Exchange>();

  constructor(engine: JoinEngine, options: Pick<JoinOptions, "settings" | "swim" | "join">, address: AddressWatch) {
    this.#engine = engine;
    this.#options = options;
    this.#address = address;
  }

  /** A copy of the joins at seeds that are under way. */
  get openAtSeeds(): ReadonlySet<Exchange> {
    return new Set(this.#openSeeds.values());
  }

  onResult({ id, error: text, errorCode: code }: Extract<SwimEvent, { type: "join-result" }>): void {
    const waiter = this.#joins.get(id);
    this.#joins.delete(id);
    waiter?.resolve(code && this.#withDetail({ code, text: text! }));
  }

  /** Rejects all pending joins with CLOSED. */
  close(): void {
    for (const waiter of [...this.#joins.values(), ...this.#trials]) waiter.reject(closedError());
    this.#joins.clear();
    this.#trials.clear();
  }

  /**
   * Rounds at the seeds can overlap, and a seed gets no second connection. Rounds that have waited for the same lookup share the join.
   * @param overdue the value of `openAtSeeds` when this round began
   */
  async joinSeed(to: Endpoint, replay: boolean, overdue: ReadonlySet<Exchange>): Promise<JoinFailure | undefined> {
    const address = formatEndpoint(to);
    const open = this.#openSeeds.get(address);
    if (open) return overdue.has(open) ? { code: "timeout", text: `${address} did not answer in time` } : open;
    const exchange = this.join(to, replay);
    this.#openSeeds.set(address, exchange);
    try {
      return await exchange;
    } finally {
      this.#openSeeds.delete(address);
    }
  }

  /** Joins one address. Rejects with CLOSED or LEFT. */
  async join(to: Endpoint, replay: boolean): Promise<JoinFailure | undefined> {
    this.#engine.requireCanJoin();
    if (this.#options.settings.usesAccountKey && !isLoopback(to.address))
      return { code: "beyond-loopback", text: beyondLoopback(formatEndpoint(to)) };
    if (!(await this.#address.beforeJoin(to))) return this.#pushPull(to, replay);
    // A seed that started after the pings would learn an unchecked address. If its own is wrong too, the two would never meet.
    const trialError = await this.#tryJoin(to);
    if (trialError !== undefined) return trialError;
    if (await this.#address.askSeed(to)) return this.#pushPull(to, replay);
    // UDP is blocked, or the seed is busy. In the second case it answers later, and may need this node's new address.
    const { swim } = this.#options;
    const announced = swim.endpoint;
    const error = await this.#pushPull(to, replay);
    if (error === undefined) await this.#address.askSeed(to);
    return swim.endpoint === announced ? error : this.#pushPull(to, replay);
  }

  #pushPull(to: Endpoint, replay: boolean): Exchange {
    this.#engine.requireCanJoin();
    return new Promise((resolve, reject) => {
      this.#engine.run((now) => {
        const id = this.#options.join(to, now, replay);
        this.#joins.set(id, { resolve, reject });
      });
    });
  }

  #tryJoin(to: Endpoint): Exchange {
    this.#engine.requireCanJoin();
    return new Promise((resolve, reject) => {
      const waiter = { resolve, reject };
      this.#trials.add(waiter);
      const done = (error: JoinFailure | undefined) => {
        this.#trials.delete(waiter);
        resolve(error && this.#withDetail(error));
      };
      this.#engine.run((now) => this.#options.swim.tryJoin(to, now, (_text, failure) => done(failure)));
    });
  }

  /**
   * Adds the cause to a stream error: `10.0.0.1:7946 cannot be reached (no route to host)`. For a reply that could not be read
   * it adds the likely cause.
   */
  #withDetail({ code, text }: JoinFailure): JoinFailure {
    if (isKeyMismatch(code) && this.#options.settings.usesAccountKey)
      return { code, text: `${text}; ${ACCOUNT_KEY_REMEDY}` };
    // For errors of encryption the machine's text has the cause already.
    if (Object.hasOwn(dropTexts, code) && !isKeyMismatch(code))
      return { code, text: `${text.replace(` (${code})`, "")}: ${dropText(code).cause} (${code})` };
    const detail = this.#engine.driver.streamFailure?.detail;
    // "Refused" needs no further detail.
    if (detail === undefined || code === "refused") return { code, text };
    return { code: lacksDescriptor(detail) ? "no-descriptor" : code, text: `${text} (${systemWords(detail)})` };
  }
}
