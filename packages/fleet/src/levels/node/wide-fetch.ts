/**
 * A joiner's fetch of the shared keys and counters of one wide scope, from a member of its own zone, or for `FirstInZone` from a bridge of
 * another one. `FirstSync` gives its commands while the zone's machine runs.
 * The scope sends through that machine, so the commands wait for `run`.
 */
import type { Rng } from "@hearsay/core";
import { StateExtension } from "@hearsay/features/state/protocol/extension";
import type { FetchedData, HeldData } from "@hearsay/mesh/model/extension";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { upperName, type WideScope, zoneOf } from "@hearsay/mesh/peers/scope-names";
import { outcomeOfFetch, progressOf, slowSpeedOf } from "@hearsay/mesh/transfers/transfer-progress";
import type { Levels } from "../protocol/levels.ts";
import type { Links } from "../protocol/links.ts";

const holdersIn = (links: Links) => links.peers.living(links.get(StateExtension).letter);

export class WideFetch implements FetchedData {
  readonly kind: WideScope;
  readonly #levels: Levels;
  readonly #rng: Rng;
  /** The source's name in the pool of the bridges. */
  #source: string | undefined;
  #command: "change-source" | "ask" | undefined;
  #outcome: boolean | undefined = true;

  constructor(levels: Levels, kind: WideScope, rng: Rng) {
    this.#levels = levels;
    this.kind = kind;
    this.#rng = rng;
  }

  get holdsAnything(): boolean {
    return this.#data.some(({ holdsAnything }) => holdsAnything);
  }

  get progress(): number {
    return progressOf(this.#data);
  }

  get slowBytesPerMs(): number | undefined {
    return slowSpeedOf(this.#data);
  }

  /** The source, if it is a bridge of another zone. */
  get bridge(): string | undefined {
    return this.#source !== undefined && zoneOf(this.#source) !== this.#levels.zone ? this.#source : undefined;
  }

  /** The bridges of other zones that have this scope, and stay. */
  otherZonesBridges(): string[] {
    const links = this.#levels.useScope(this.kind);
    return holdersIn(links).filter((name) => !links.zone.has(name) && links.isStaying(name));
  }

  fetchFrom(source: CapablePeer | undefined): void {
    this.#setSource(source && upperName(source.name, this.#levels.zone));
  }

  fetchFromBridge(name: string): void {
    this.#setSource(name);
  }

  #setSource(source: string | undefined): void {
    if (source || this.#source) this.#command = "change-source";
    this.#source = source;
    this.#outcome = source ? undefined : true;
  }

  askFetch(): void {
    if (this.#outcome === undefined) this.#command ??= "ask";
  }

  isFetched(): boolean | undefined {
    return this.#outcome;
  }

  /** Whether a command waits, or the fetch has just ended. */
  get isDue(): boolean {
    return this.#command !== undefined || (this.#outcome === undefined && outcomeOfFetch(this.#data) !== undefined);
  }

  /** Runs the waiting command, and updates the result of `isFetched`. */
  run(now: number): void {
    const links = this.#levels.useScope(this.kind);
    links.run(now, () => {
      if (this.#command === "change-source") this.#changeSource(links, now);
      this.#command = undefined;
      this.#outcome ??= outcomeOfFetch(this.#data);
      // A source in another region closes each stream without an answer.
      const mayBeOtherRegion = this.kind === "region" && this.bridge === undefined && this.progress === 0;
      if (this.#outcome === false && mayBeOtherRegion) this.#outcome = true;
      if (this.#outcome === undefined) for (const data of this.#data) data.askFetch?.();
    });
  }

  #changeSource(links: Links, now: number): void {
    const peer = this.#source === undefined ? undefined : this.#holder(links, this.#source);
    for (const data of this.#data) data.fetchFrom(peer, now);
    if (!peer) this.#outcome = true;
  }

  /** The source. If the source lacks this scope, as a member without `levels` does, another member of the zone. */
  #holder(links: Links, source: string): CapablePeer | undefined {
    const holders = holdersIn(links);
    if (holders.includes(source)) return links.peers.find(source);
    const others = holders.filter((name) => links.zone.has(name) && links.isStaying(name));
    return others.length > 0 ? links.peers.find(others[this.#rng.below(others.length)]!) : undefined;
  }

  get #data(): readonly HeldData[] {
    return this.#levels.scope(this.kind)?.list.data ?? [];
  }
}
