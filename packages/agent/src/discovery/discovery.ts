/**
 * Discovery by multicast DNS: finds agents with the same cluster name on the local network and announces this agent to them.
 * Compatible with Serf (`mdns.go AgentMDNS`). Queries at the start and every minute, and answers the queries of others.
 *
 * Any machine on the network can send queries and answers. The agent therefore ignores senders that are not on the local link,
 * limits the messages and answers per second, and uses what it finds only as addresses to join.
 */

import { isIP } from "node:net";
import { hostname, networkInterfaces } from "node:os";
import type { Logger } from "@hearsay/node/api/api";
import { onAbort, type StopListening } from "@hearsay/node/api/on-abort";
import { isLoopback } from "@hearsay/node/network/advertise";
import { FoundAddresses } from "./found-addresses.ts";
import { LinkScope } from "./interfaces.ts";
import { type Link, MDNS_PORT, type OpenLink, openMulticastLink, type Sender } from "./link.ts";
import {
  decodeMessage,
  encodeAnswer,
  encodeQuestion,
  type Found,
  foundIn,
  type Message,
  readingSteps,
  type Service,
  serviceOf,
} from "./message.ts";
import { RateLimit } from "./rate-limit.ts";

/** Time between two queries, as in Serf: ms. */
const ASK_INTERVAL_MS = 60_000;
/** The first query may be lost. It is repeated at these times after the start: ms. */
const ASK_AGAIN_MS = [1000, 3000];
/** Time between two checks for new network interfaces, which are then queried: ms. */
const REFRESH_MS = 15_000;
/** Messages decoded per second, in total and per sender. */
const MAX_MESSAGES = 500;
const MAX_MESSAGES_EACH = 100;
/** Steps of decoding per second (see `readingSteps`). The total takes a few hundredths of a second of CPU time. */
const MAX_STEPS = 500_000;
const MAX_STEPS_EACH = 100_000;
/** Answers sent per second, in total and per receiver. */
const MAX_ANSWERS = 100;
const MAX_ANSWERS_EACH = 10;

export interface DiscoveryOptions {
  /** Name of the cluster. Agents with the same name find each other. */
  readonly cluster: string;
  readonly nodeName: string;
  /** The advertised gossip address, as IP address text. Read before each message, since it may change. */
  readonly address: string;
  readonly port: number;
  /** Use only this interface. Default: all except the loopback. */
  readonly interfaceName?: string;
  readonly ipv4: boolean;
  readonly ipv6: boolean;
  /**
   * Receives newly found addresses, `ip:port`, at most 64, without this agent's own. Resolves to the addresses that could not
   * be joined. They are passed again later, as are all addresses if it rejects. Never called again before it has settled.
   */
  readonly onFound: (addresses: readonly string[]) => Promise<readonly string[]>;
  readonly log: Logger;
  /** Aborting it stops discovery. */
  readonly signal?: AbortSignal;
  /** For tests. */
  readonly openLink?: OpenLink;
}

/**
 * The checks of a start that need no network.
 * @throws Error with a one-line message
 */
export function checkDiscovery({
  cluster,
  nodeName,
  interfaceName,
  ipv4,
  ipv6,
}: Pick<DiscoveryOptions, "cluster" | "nodeName" | "interfaceName" | "ipv4" | "ipv6">): void {
  encodeQuestion(serviceOf({ cluster, nodeName, address: "", port: 0, hostName: hostname() }).name);
  if (!ipv4 && !ipv6) throw new Error("mdns: both IPv4 and IPv6 are disabled; enable at least one");
  const names = Object.keys(networkInterfaces());
  if (interfaceName !== undefined && !names.includes(interfaceName)) {
    throw new Error(
      `mdns: ${JSON.stringify(interfaceName)} does not exist or has no address; available interfaces: ${names.sort().join(", ") || "none"}`,
    );
  }
}

/**
 * Starts discovery. Disposing closes all sockets and does not wait for a running `onFound`.
 * @throws Error with a one-line message: the cluster name is invalid, both address families are switched off, the interface
 * does not exist, or no interface can receive multicast
 */
export async function startDiscovery(options: DiscoveryOptions): Promise<AsyncDisposable> {
  const discovery = new Discovery(options);
  await discovery.start();
  return discovery;
}

class Discovery implements AsyncDisposable {
  readonly #options: DiscoveryOptions;
  readonly #question: Uint8Array;
  readonly #found: FoundAddresses;
  readonly #scope = new LinkScope();
  readonly #messages = new RateLimit({ total: MAX_MESSAGES, each: MAX_MESSAGES_EACH });
  readonly #steps = new RateLimit({ total: MAX_STEPS, each: MAX_STEPS_EACH });
  readonly #answers = new RateLimit({ total: MAX_ANSWERS, each: MAX_ANSWERS_EACH });
  readonly #links = new Map<4 | 6, Link>();
  readonly #timers: NodeJS.Timeout[] = [];
  #stopAbortListener: StopListening | undefined;
  #closed: Promise<void> | undefined;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
    this.#question = encodeQuestion(this.#service.name);
    this.#found = new FoundAddresses({ onFound: options.onFound, log: options.log, now: () => performance.now() });
  }

  /** The address may have changed since the last call. */
  get #service(): Service {
    const { cluster, nodeName, address, port } = this.#options;
    return serviceOf({ cluster, nodeName, address, port, hostName: hostname() });
  }

  async start(): Promise<void> {
    const { ipv4, ipv6, signal, log } = this.#options;
    signal?.throwIfAborted();
    checkDiscovery(this.#options);
    const problems: string[] = [];
    for (const family of [4, 6] as const) {
      if (!(family === 4 ? ipv4 : ipv6)) continue;
      try {
        this.#links.set(family, await this.#open(family));
      } catch (error) {
        problems.push(`IPv${family}: ${error instanceof Error ? error.message : String(error)}`);
      }
    }
    if (this.#links.size === 0) {
      throw new Error(
        `mdns: no interface can receive multicast (${problems.join("; ")}); choose one that supports multicast (-mdns-iface), or join by address`,
      );
    }
    for (const problem of problems) log.debug({}, `mdns: ${problem}`);
    if (signal?.aborted) {
      await this[Symbol.asyncDispose]();
      signal.throwIfAborted();
    }
    this.#stopAbortListener = onAbort(signal, () => void this[Symbol.asyncDispose]());
    this.#ask();
    for (const delay of ASK_AGAIN_MS) this.#timers.push(setTimeout(() => this.#ask(), delay).unref());
    this.#timers.push(setInterval(() => this.#ask(), ASK_INTERVAL_MS).unref());
    this.#timers.push(setInterval(() => this.#refresh(), REFRESH_MS).unref());
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#stopAbortListener?.();
    for (const timer of this.#timers) clearTimeout(timer);
    this.#found.close();
    await Promise.all([...this.#links.values()].map((link) => link.close()));
  }

  #open(family: 4 | 6): Promise<Link> {
    const { interfaceName, log, openLink = openMulticastLink } = this.#options;
    return openLink({
      family,
      interfaceName,
      receive: (bytes, from) => this.#receive(family, bytes, from),
      onProblem: (problem) => log.debug({}, `mdns: IPv${family}: ${problem}`),
    });
  }

  #ask(): void {
    this.#refresh();
    this.#found.tidy();
    for (const link of this.#links.values()) link.ask(this.#question);
  }

  #refresh(): void {
    this.#scope.refresh();
    for (const link of this.#links.values()) link.refresh();
  }

  #receive(family: 4 | 6, bytes: Uint8Array, from: Sender): void {
    // Checked before the rate limits, so that remote senders do not use up the share of local ones.
    if (this.#closed || !this.#scope.has(from.address)) return;
    const now = performance.now();
    if (!this.#messages.take(from.address, now)) return;
    if (!this.#steps.take(from.address, now, readingSteps(bytes))) return;
    const message = decodeMessage(bytes);
    if (message?.type === "query") this.#answer(family, message, from);
    else if (message?.type === "response") for (const each of foundIn(message, this.#service.name)) this.#hear(each);
  }

  #answer(family: 4 | 6, query: Message, from: Sender): void {
    const answer = encodeAnswer(query, this.#service, from.port !== MDNS_PORT);
    if (!answer || !this.#answers.take(from.address, performance.now())) return;
    this.#links.get(family)?.answer(answer, from);
  }

  #hear(found: Found): void {
    const address = text(found);
    if (address === text(this.#options) || !isJoinable(found.address, this.#options.address)) return;
    this.#found.heard(address);
  }
}

/**
 * Whether this agent can join the address: not multicast, wildcard or link-local. A loopback address is accepted only if this
 * agent's own address is one.
 */
function isJoinable(address: string, own: string): boolean {
  if (address === "0.0.0.0" || address === "::" || /^(22[4-9]|23\d|24\d|25[0-5]|0)\.|^ff|^fe[89ab]/i.test(address))
    return false;
  return isLoopback(own) || !isLoopback(address);
}

function text({ address, port }: Found): string {
  return isIP(address) === 6 ? `[${address}]:${port}` : `${address}:${port}`;
}
