/** Finds out whether this node is a WAN seed: whether a seed leads to an address that it advertises, or at which it listens as a bridge. */

import type { Endpoint } from "@hearsay/core";
import { isLoopback, isWildcard } from "@hearsay/node/network/advertise";
import { resolveTarget } from "@hearsay/node/network/resolve";
import type { Platform } from "@hearsay/node/platform/platform";
import type { LevelsSettings } from "./levels-options.ts";

export class OwnSeed {
  /** Whether all names have resolved. They are then not looked up again. */
  isResolved = false;
  readonly #settings: LevelsSettings;
  readonly #platform: Platform;
  #seeds: readonly Endpoint[] = [];
  /** The addresses of the settings `bind` and `advertise`. */
  #given: readonly Endpoint[] = [];

  constructor(settings: LevelsSettings, platform: Platform) {
    this.#settings = settings;
    this.#platform = platform;
  }

  /** @param zoneAddress the address that this node advertises in its zone */
  async check(zoneAddress: string, signal: AbortSignal): Promise<boolean> {
    if (!this.isResolved) await this.#resolve(signal);
    const { bindHost, bindPort, advertiseHost, advertisePort = bindPort } = this.#settings;
    const own = [...this.#given];
    if (isWildcard(bindHost)) {
      // Debian maps the host's own name to 127.0.1.1.
      const loopback = this.#seeds
        .map(({ address }) => address)
        .filter((address) => isLoopback(address) && (bindHost === "::" || address !== "::1"));
      for (const address of [...loopback, ...this.#platform.listeningAddresses(bindHost)])
        own.push({ address, port: bindPort });
      if (advertiseHost === undefined) own.push({ address: zoneAddress, port: advertisePort });
    }
    return this.#seeds.some((seed) => own.some(({ address, port }) => address === seed.address && port === seed.port));
  }

  async #resolve(signal: AbortSignal): Promise<void> {
    const { seeds, bindHost, bindPort, advertiseHost = bindHost, advertisePort = bindPort } = this.#settings;
    const context = { resolver: this.#platform.resolver, reach: "both", signal } as const;
    const ofHost = (host: string, defaultPort: number) =>
      isWildcard(host) ? [] : resolveTarget(host.includes(":") ? `[${host}]` : host, { ...context, defaultPort });
    const lookUps = await Promise.allSettled([
      ofHost(bindHost, bindPort),
      ofHost(advertiseHost, advertisePort),
      ...seeds.map((seed) => resolveTarget(seed, { ...context, defaultPort: bindPort })),
    ]);
    const [bound = [], advertised = [], ...others] = lookUps.map((one) =>
      one.status === "fulfilled" ? one.value : [],
    );
    this.#given = [...bound, ...advertised];
    this.#seeds = others.flat();
    this.isResolved = lookUps.every(({ status }) => status === "fulfilled");
  }
}
