/**
 * Withholds the changes of this process from peers until the log of the state file has them. Otherwise a killed process could restart with
 * lower totals than its peers hold, and count the same things again. Peers get the logged totals meanwhile, so a counter that never rests
 * still spreads.
 */
import type { GenerationDelta } from "./counter-generation.ts";
import type { Tally } from "./counter-tallies.ts";

type NamedTally = GenerationDelta["tallies"][number];

interface OwnCounts {
  readonly ownId: string;
  has(name: string): boolean;
  versionOf(id: string): number;
  deltaOf(id: string, from: number, most?: number): GenerationDelta | undefined;
}

export class UnloggedCounts {
  readonly #table: OwnCounts;
  /** The latest generation of this process in the log. Undefined: nothing is withheld. */
  #logged: { readonly id: string; readonly version: number } | undefined;
  /** By name: the logged tallies that unlogged ones have replaced. */
  #replaced = new Map<string, NamedTally>();
  #hasEnded = false;

  constructor(table: OwnCounts) {
    this.#table = table;
  }

  get isWithholding(): boolean {
    const { ownId } = this.#table;
    return this.sendableVersionOf(ownId) < this.#table.versionOf(ownId);
  }

  /** Withholds the changes from now on. */
  withhold(): void {
    const { ownId } = this.#table;
    if (!this.#hasEnded) this.#logged ??= { id: ownId, version: this.#table.versionOf(ownId) };
  }

  /** Withholds nothing until the next `withhold`, because the log has failed. */
  release(): void {
    this.#logged = undefined;
    this.#replaced.clear();
  }

  /** Withholds nothing any more. A node that stops has to hand over all changes, also if its disk stalls. */
  end(): void {
    this.#hasEnded = true;
    this.release();
  }

  /** To be called before this process replaces one of its tallies. */
  onWrite(counter: string, before: Tally): void {
    if (this.#logged?.id !== this.#table.ownId || before.version === 0 || before.version > this.#logged.version) return;
    this.#replaced.set(counter, { counter, plus: before.plus, minus: before.minus, version: before.version });
  }

  /** The log has got these changes of this process. */
  onLogged({ id, to, tallies }: GenerationDelta): void {
    if (this.#logged === undefined || id !== this.#table.ownId) return;
    const later = new Set(this.#table.deltaOf(id, to)?.tallies.map(({ counter }) => counter));
    const logged = [...this.#replaced.values(), ...tallies].filter(({ counter }) => later.has(counter));
    this.#replaced = new Map(logged.map((tally) => [tally.counter, tally]));
    this.#logged = { id, version: to };
  }

  /** The version of a generation up to which peers may get its changes. */
  sendableVersionOf(id: string): number {
    if (this.#logged === undefined || id !== this.#table.ownId) return this.#table.versionOf(id);
    return this.#logged.id === id ? this.#logged.version : 0;
  }

  /** `CounterTable.deltaOf` for a peer. */
  sendableDeltaOf(id: string, from: number, most?: number): GenerationDelta | undefined {
    const table = this.#table;
    const limit = this.sendableVersionOf(id);
    if (limit === table.versionOf(id)) return table.deltaOf(id, from, most);
    const delta = table.deltaOf(id, from);
    const tallies = [...(delta?.tallies ?? []), ...this.#replaced.values()]
      .filter(({ counter, version }) => version > from && version <= limit && table.has(counter))
      .sort((a, b) => a.version - b.version)
      .slice(0, most);
    return delta && tallies.length > 0 ? { ...delta, to: tallies.at(-1)!.version, tallies } : undefined;
  }
}
