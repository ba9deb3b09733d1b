/** The writes to shared keys and the additions to counters of a history, and which of them a node has. */
import { idOf, type Process } from "../checker.ts";
import type { History, Scope } from "../history.ts";

/** Additions to one counter. Addition i adds 4^i, so a value shows which additions it includes, and how often. */
const MAX_ADDITIONS = 26;
/** The default of `state.maxDriftMs`. */
const MAX_DRIFT_MS = 300_000;

export interface Write {
  /** Undefined: a deletion. */
  readonly id: number | undefined;
  readonly at: number;
  /** The writes that are known to lose against this one. */
  readonly beats: Set<Write>;
}

/** A shared key or a counter of one zone, or of all zones. */
export interface Item {
  readonly name: string;
  readonly scope: Scope;
  readonly zone: string | undefined;
  readonly writes: Write[];
  /** Sum of all additions that were begun. */
  sum: bigint;
  /** The additions that a process has shown when it deleted the counter. */
  removed: bigint;
}

/** The latest write of each key, and the value of each counter. */
export type Holding = Map<Item, Write | bigint>;

export class Ledger {
  readonly #keys = new Map<string, Item>();
  readonly #counters = new Map<string, Item>();
  readonly #values: Write[] = [];
  /** The largest error of a clock: ms. */
  readonly #clockErrorMs: number;

  constructor({ steps }: History) {
    this.#clockErrorMs = Math.max(0, ...steps.map((step) => (step.do === "clock" ? Math.abs(step.offsetMs) : 0)));
  }

  /** Records that a write has replaced another one. A clock beyond `MAX_DRIFT_MS` can reverse their order later. */
  beat(winner: Write, loser: Write): Write {
    if (this.#clockErrorMs <= MAX_DRIFT_MS) for (const write of [loser, ...loser.beats]) winner.beats.add(write);
    return winner;
  }

  /** Records a write. It beats the write that its process holds, and with right clocks all earlier ones. */
  write(process: Process, key: string, scope: Scope, held: Holding, now: number, isDeletion: boolean): [Item, Write] {
    const item = itemOf(this.#keys, process, key, scope);
    const earlier = this.#clockErrorMs === 0 ? item.writes.filter(({ at }) => at + 1 < now) : [];
    const write = { id: isDeletion ? undefined : this.#values.length, at: now, beats: new Set(earlier) };
    const before = held.get(item);
    if (typeof before === "object") this.beat(write, before);
    if (!isDeletion) this.#values.push(write);
    item.writes.push(write);
    return [item, write];
  }

  /** Records an addition, and returns its amount. 0: the counter is full. */
  add(process: Process, counter: string, scope: Scope): [Item, bigint] {
    const item = itemOf(this.#counters, process, counter, scope);
    const amount = 3n * item.sum + 1n;
    if (amount >= 4n ** BigInt(MAX_ADDITIONS)) return [item, 0n];
    item.sum += amount;
    return [item, amount];
  }

  /** Records the deletion of a counter by a process that shows this value. */
  reset(process: Process, counter: string, scope: Scope, value: bigint): void {
    itemOf(this.#counters, process, counter, scope).removed |= value;
  }

  /**
   * Reads the data of a node.
   * @param before its last holding, which tells a deleted key from one that has not arrived
   */
  read({ api, machine }: Process, before: Holding): Holding {
    const holding: Holding = new Map();
    const isNear = ({ scope, zone }: Item) => scope === "all" || zone === machine.spec.zone;
    for (const item of [...this.#keys.values()].filter(isNear)) {
      const id = idOf(api.shared.get(item.name, { scope: item.scope }));
      const last = before.get(item) as Write | undefined;
      if (id !== undefined) holding.set(item, this.#values[id]!);
      else if (last?.id !== undefined && isDeletable(item, last)) {
        const deletion = { id, at: 0, beats: new Set<Write>() };
        holding.set(item, this.beat(deletion, last));
      } else if (last && last.id === undefined) holding.set(item, last);
    }
    for (const item of [...this.#counters.values()].filter(isNear))
      holding.set(item, api.counter(item.name, { scope: item.scope }).value());
    return holding;
  }
}

function itemOf(items: Map<string, Item>, { machine }: Process, name: string, scope: Scope): Item {
  const zone = scope === "all" ? undefined : machine.spec.zone;
  const id = `${scope} ${zone} ${name}`;
  if (!items.has(id)) items.set(id, { name, scope, zone, writes: [], sum: 0n, removed: 0n });
  return items.get(id)!;
}

/** Whether a deletion may have replaced this write. */
const isDeletable = (item: Item, write: Write) =>
  item.writes.some((one) => one.id === undefined && !write.beats.has(one));

export function describe({ name, scope }: Item, held: Write | bigint | undefined): string {
  if (typeof held === "bigint") return `counter ${name} (${scope}) = ${held.toString(4)} in base 4`;
  return `key ${name} (${scope}) = ${held?.id}`;
}

/** The first datum of `wanted` that is neither in `holding` nor replaced there. */
export function lacking(holding: Holding, wanted: Holding, scope?: Scope): string | undefined {
  for (const [item, want] of wanted) {
    if (scope && item.scope !== scope) continue;
    const held = holding.get(item);
    let isLost: boolean;
    if (typeof want === "bigint") isLost = (want & ~item.removed & ~((held as bigint | undefined) ?? 0n)) !== 0n;
    else if (typeof held === "object" && held.id !== undefined) isLost = want.beats.has(held);
    else isLost = want.id !== undefined && !isDeletable(item, want);
    if (isLost) return `${describe(item, held)} instead of ${describe(item, want)}`;
  }
  return undefined;
}
