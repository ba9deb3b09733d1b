/**
 * Detects a possible second pool: the seed hosts that this node has never reached are at least as many as the hosts of its pool.
 * Servers that start behind a wrong firewall, or with a wrong key, find each other, and list no failed member.
 */

import type { Endpoint } from "@hearsay/core";
import type { HealthReason } from "../api/api.ts";
import type { SeedFailure } from "./join-targets.ts";

/** Time in which a failing seed may still be starting: ms. DNS lists a pod before its process listens. */
export const STARTING_MS = 30_000;
/** Most hosts that are remembered as reached. Each deploy can bring new addresses. */
const MAX_REACHED = 1024;
/** Most hosts that the health reason names. */
const MAX_NAMED = 8;

export interface PoolView {
  now(): number;
  /** The addresses of the other members that are alive or suspect. */
  livingPeers(): readonly Endpoint[];
  isOtherHost(address: string): boolean;
}

export class UnreachedSeeds {
  reason: HealthReason | undefined;
  readonly #pool: PoolView;
  /** The IP addresses that have accepted a join, or belonged to a listed member. */
  readonly #reached = new Set<string>();
  /** The other seed hosts, each with the time of its first failure. */
  readonly #failingSince = new Map<string, number>();
  /** The hosts of `#failingSince` that the latest round has tried. */
  #tried = new Set<string>();
  #seedHosts = new Set<string>();

  constructor(pool: PoolView) {
    this.#pool = pool;
  }

  onReached(host: string): void {
    this.#reached.add(host);
    if (this.#reached.size > MAX_REACHED) this.#forgetOldest();
    this.#failingSince.delete(host);
    if (this.reason) this.#judge();
  }

  /** Called after each round at the seeds. @param seeds all their addresses */
  onRound(seeds: readonly Endpoint[], failures: readonly SeedFailure[]): void {
    const pool = this.#pool;
    this.#seedHosts = new Set(seeds.slice(0, MAX_REACHED).map(({ address }) => address));
    const hosts = failures.flatMap(({ host }) =>
      host && !this.#reached.has(host) && pool.isOtherHost(host) ? host : [],
    );
    this.#tried = new Set(hosts);
    // A failed lookup hides its hosts for a round, which must not restart their wait.
    const keepsHidden = failures.some(({ cause }) => cause === "unresolved") && this.#failingSince.size <= MAX_REACHED;
    for (const host of this.#failingSince.keys())
      if (!keepsHidden && !this.#tried.has(host)) this.#failingSince.delete(host);
    for (const host of hosts) if (!this.#failingSince.has(host)) this.#failingSince.set(host, pool.now());
    this.#judge();
  }

  /** Spares the present seeds, which would otherwise count as never reached. */
  #forgetOldest(): void {
    for (const host of this.#reached) {
      if (this.#seedHosts.has(host)) continue;
      this.#reached.delete(host);
      return;
    }
  }

  #judge(): void {
    const now = this.#pool.now();
    const hosts = [...this.#failingSince].flatMap(([host, since]) =>
      this.#tried.has(host) && now >= since + STARTING_MS ? host : [],
    );
    this.reason = hosts.length > 0 && hosts.length >= this.#countPoolHosts() ? reasonFor(hosts.sort()) : undefined;
  }

  #countPoolHosts(): number {
    const hosts = new Set(this.#pool.livingPeers().map(({ address }) => address));
    return 1 + [...hosts].filter((host) => this.#pool.isOtherHost(host)).length;
  }
}

function reasonFor(hosts: readonly string[]): HealthReason {
  const named = hosts.slice(0, MAX_NAMED).join(", ") + (hosts.length > MAX_NAMED ? ", …" : "");
  const message =
    `this node has never reached a member at the seed hosts ${named}, so a second pool may be running there; ` +
    "open the port for TCP and UDP, and configure all members with the same label and keys, or remove retired hosts from the seeds";
  return { code: "seeds-unreached", severity: "warning", message };
}
