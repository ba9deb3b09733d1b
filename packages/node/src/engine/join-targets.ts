/** Resolves and dials the targets of one join, and collects the failures. A target is an address, a name, a range of ports, or the program's seed function. */

import { type Endpoint, formatEndpoint } from "@hearsay/core";
import { isLoopback } from "../network/advertise.ts";
import { type ResolveContext, resolveTarget } from "../network/resolve.ts";
import { parseTarget, seedFunction } from "../network/target.ts";
import { checkSeeds } from "../options/address-options.ts";
import { pause } from "../time/pause.ts";
import type { TimeSource } from "../time/scheduler.ts";
import { isUnanswered, type JoinFailure, type JoinFailureCode } from "./join-failure.ts";

/** Calls the function in the option `seeds`. */
export type FindSeeds = () => unknown;

export interface TargetContext extends ResolveContext {
  readonly findSeeds: FindSeeds | undefined;
  readonly time: TimeSource;
  readonly signal: AbortSignal;
}

/** Concurrent push/pulls of one join. */
const JOIN_WIDTH = 16;
/** Longest wait for the seed function: ms. */
const SEED_FUNCTION_MS = 10_000;

export interface SeedFailure {
  /** An address with its port or range, or the target if it has no address. */
  readonly address: string;
  readonly error: string;
  readonly code: JoinFailureCode;
  /** `unresolved`: the target has no address. `silent`: no process has answered. `rejected`: a process has not let this node in. */
  readonly cause: "unresolved" | "silent" | "rejected";
  /** The IP address, if there is one. */
  readonly host?: string;
}

/** The ports of a range at one address. */
interface Range {
  readonly text: string;
  readonly first: number;
  /** Ports that have not refused the connection. */
  left: number;
  /** Whether the host has not answered at its first port, not even with a refusal. */
  isHostSilent: boolean;
}

export class JoinTargets {
  readonly failures: SeedFailure[] = [];
  /** Every address of the targets, as text. */
  readonly found = new Set<string>();
  /** The first failure of an address that was dialled. */
  refusal: string | undefined;
  /** Whether all addresses of the targets are on loopback. */
  isOnLoopback = true;
  readonly #wanted: (to: Endpoint) => boolean;
  readonly #dial: (to: Endpoint) => Promise<void>;
  /** The wanted addresses so far, as text. */
  readonly #admitted = new Set<string>();
  /** The wanted addresses that wait for a dialler. */
  readonly #queue: Endpoint[] = [];
  #isSorted = true;
  readonly #diallers: Promise<void>[] = [];
  #busyDiallers = 0;
  readonly #ranges = new Map<Endpoint, Range>();
  /** The seeds that have given no answer, not even a refusal. A range is one seed. */
  readonly #silent = new Set<Endpoint | Range>();
  #hasRefused = false;

  constructor(wanted: (to: Endpoint) => boolean, dial: (to: Endpoint) => Promise<void>) {
    this.#wanted = wanted;
    this.#dial = dial;
  }

  /** Whether all failed seeds have refused the connection, or the only one is silent. Several silent seeds suggest a partition. */
  get isVacant(): boolean {
    if (this.failures.some(({ cause }) => cause === "rejected")) return false;
    return this.#silent.size <= (this.#hasRefused ? 0 : 1);
  }

  /**
   * Resolves the targets, and dials each as soon as it has resolved. Meanwhile each host adds only one dialler, so that the ports of
   * a silent host leave room for later hosts.
   */
  async resolve(targets: readonly string[], context: TargetContext): Promise<void> {
    const add = async (target: string): Promise<unknown> => {
      try {
        if (target === seedFunction) return await Promise.all(checkSeeds("result", await callSeeds(context)).map(add));
        const dial = (hosts: readonly Endpoint[]) => {
          this.#add(target, hosts);
          this.#addDiallers(hosts.length);
        };
        return dial(await resolveTarget(target, { ...context, onServiceHost: dial }));
      } catch (error) {
        const text = error instanceof Error ? error.message : String(error);
        return this.failures.push({ address: target, error: text, code: "unresolved", cause: "unresolved" });
      }
    };
    await Promise.all(targets.map(add));
  }

  /** Called after `resolve`. Dials the remaining addresses, and resolves when all dials have ended. */
  async finish(): Promise<void> {
    this.#addDiallers(JOIN_WIDTH);
    await Promise.all(this.#diallers);
  }

  /** A free port of a range is no failure. A range is one failure if all of its ports are free. */
  onFailed(to: Endpoint, { code, text }: JoinFailure): void {
    const isRefused = code === "refused";
    const isSilent = isUnanswered(code);
    const whole = this.#ranges.get(to);
    if (whole?.first === to.port && isSilent && !isRefused) whole.isHostSilent = true;
    const range = isRefused ? whole : undefined;
    if (range && --range.left > 0) return;
    if (isRefused) this.#hasRefused = true;
    else if (isSilent) this.#silent.add(whole ?? to);
    const address = range?.text ?? formatEndpoint(to);
    const error = text.replace(formatEndpoint(to), address);
    this.failures.push({ address, error, code, cause: isSilent ? "silent" : "rejected", host: to.address });
    this.refusal ??= error;
  }

  #addDiallers(count: number): void {
    for (let i = 0; i < count && this.#busyDiallers < JOIN_WIDTH && this.#queue.length > 0; i++) {
      const dialler = this.#dialQueue();
      // A dialler can reject before `finish` awaits it.
      dialler.catch(() => {});
      this.#diallers.push(dialler);
    }
  }

  async #dialQueue(): Promise<void> {
    this.#busyDiallers++;
    for (let to = this.#next(); to; to = this.#next()) {
      // On a host that is down, each port of a range would take the whole stream timeout.
      if (!this.#ranges.get(to)?.isHostSilent) await this.#dial(to);
    }
    this.#busyDiallers--;
  }

  /** The first ports of all ranges come first, because a host may be silent. */
  #next(): Endpoint | undefined {
    const rank = (to: Endpoint) => to.port - (this.#ranges.get(to)?.first ?? to.port);
    if (!this.#isSorted) this.#queue.sort((a, b) => rank(a) - rank(b));
    this.#isSorted = true;
    return this.#queue.shift();
  }

  #add(text: string, endpoints: readonly Endpoint[]): void {
    const target = parseTarget(text);
    const last = "lastPort" in target ? target.lastPort : undefined;
    for (const { address, port: first } of endpoints) {
      this.isOnLoopback &&= isLoopback(address);
      const range = {
        text: `${formatEndpoint({ address, port: first })}-${last}`,
        first,
        left: 0,
        isHostSilent: false,
      };
      for (let port = first; port <= (last ?? first); port++) {
        const to = { address, port };
        const key = formatEndpoint(to);
        this.found.add(key);
        range.left++;
        if (last !== undefined) this.#ranges.set(to, range);
        if (!this.#wanted(to) || this.#admitted.has(key)) continue;
        this.#admitted.add(key);
        this.#queue.push(to);
      }
    }
    this.#isSorted = false;
  }
}

async function callSeeds({ findSeeds, time, signal }: TargetContext): Promise<unknown> {
  const done = new AbortController();
  const late = async () => {
    await pause(time, SEED_FUNCTION_MS, AbortSignal.any([signal, done.signal]));
    throw new Error(`the seeds function did not return within ${SEED_FUNCTION_MS / 1000} s`);
  };
  try {
    return await Promise.race([findSeeds?.(), late()]);
  } finally {
    done.abort();
  }
}
