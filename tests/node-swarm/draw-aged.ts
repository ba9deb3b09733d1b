/**
 * Draws the history of an aged pool: counters of many former processes, old state files, stops of the whole pool, short retention
 * times, and keys that expire. A history is a series of episodes, between which a pool of the same size runs.
 */
import { Dice } from "./dice.ts";
import type { Ending, History, NodeSpec, Step } from "./history.ts";

/** The seeds above this number have aged pools. */
export const AGED_SEEDS = 1_000_000;
/** Above this number, a server is off while the pool forgets its deletions. */
export const SPARE_SEEDS = 1_100_000;
/** Every seed that this number divides has megabytes of counters, and a deploy. */
const LONG_HISTORY_SEEDS = 8;
const HOUR_MS = 3_600_000;
const KEYS = ["k0", "k1", "k2", "k3"];

export function drawAgedHistory(seed: number): History {
  const dice = new Dice(seed);
  const isLong = seed % LONG_HISTORY_SEEDS === 0;
  const processes = isLong ? 8000 : dice.pick([0, 30, 300]);
  const hasZones = !isLong && dice.chance(15);
  const stateFiles = dice.pick([50, 100, 100]);
  const residents = Array.from(
    { length: isLong ? 1 + dice.below(2) : hasZones ? 4 : 2 + dice.below(3) },
    (_, i): NodeSpec => ({
      name: `n${i}`,
      ...(hasZones && { zone: i % 2 === 0 ? "eu" : "us" }),
      ...((i === 0 || dice.chance(stateFiles)) && {
        hasStateFile: true,
        formerProcesses: i > 0 && dice.chance(30) ? processes / 2 : processes,
      }),
    }),
  );
  const age = { counters: isLong ? 20 : dice.pick([1, 3]), ...(dice.chance(40) && { isForgetful: true }) };
  const signed = dice.chance(30) && { signedClaims: "enforce" as const };
  const story = new Story(dice, residents);
  const kinds = dice.some(
    ["deploy", "weekend", "weekend", "absence", "oldFile", "alone", "tokens", "fastClock", "lag"] as const,
    50,
  );
  story.begin();
  if (isLong) story.deploy();
  for (let left = isLong ? 1 : 2 + dice.below(3); left > 0; left--) story[dice.pick(kinds)]();
  return { seed, ...signed, age, nodes: story.nodes, devices: [], steps: story.steps };
}

export function drawSpareHistory(seed: number): History {
  const dice = new Dice(seed);
  const residents = Array.from(
    { length: 3 + dice.below(2) },
    (_, i): NodeSpec => ({ name: `n${i}`, ...((i === 0 || dice.chance(50)) && { hasStateFile: true }) }),
  );
  const story = new Story(dice, residents);
  story.begin();
  story.longAbsence("n0");
  const age = { counters: 1, isForgetful: true, hasDefaultLimits: true };
  return { seed, age, nodes: story.nodes, devices: [], steps: story.steps };
}

class Story {
  readonly nodes: NodeSpec[];
  readonly steps: Step[] = [];
  readonly #dice: Dice;
  readonly #running: Set<string>;

  constructor(dice: Dice, residents: readonly NodeSpec[]) {
    this.#dice = dice;
    this.nodes = [...residents];
    this.#running = new Set(residents.map(({ name }) => name));
  }

  begin(): void {
    for (const key of KEYS) this.#put(this.#any(), key);
    this.#wait(2000);
  }

  /** Replaces each node with one of a new name, and awaits `ready()` and `leave()`. */
  deploy(): void {
    const dice = this.#dice;
    this.#calls();
    for (const old of this.#shuffled()) {
      const { zone } = this.nodes.find(({ name }) => name === old)!;
      const on = `g${this.nodes.length}`;
      this.nodes.push({
        name: on,
        isGuest: true,
        ...(zone && { zone }),
        ...(dice.chance(50) && { hasStateFile: true }),
      });
      if (dice.chance(35)) this.steps.push({ do: "link", on: old, bytesPerSecond: dice.pick([50_000, 125_000]) });
      this.#start(on);
      if (dice.chance(15)) {
        this.#wait(5, 300, 2000);
        this.#isolate(on, () => this.#wait(3000, 15_000));
      }
      this.steps.push({ do: "await", on });
      if (dice.chance(50)) this.#calls(old);
      this.#stop(old, "leave");
      this.steps.push({ do: "link", on: old });
    }
  }

  /** All nodes stop one by one, and start in another order. */
  weekend(): void {
    const starts = this.#shuffled();
    for (const on of this.#shuffled()) {
      this.#stop(on);
      this.#calls();
    }
    this.steps.push({
      do: "downtime",
      ms: this.#dice.pick([10_000, 2 * HOUR_MS, 72 * HOUR_MS, 72 * HOUR_MS, 9000 * HOUR_MS]),
    });
    for (const on of starts) {
      this.#start(on);
      this.#wait(0, 3000, 15_000, 70_000);
      if (this.#dice.chance(25)) this.#calls();
    }
    this.#wait(3000);
  }

  /** A node misses some changes, and perhaps a deploy or a weekend. Its file can have a key that no other node ever had. */
  absence(): void {
    const on = this.#any();
    if (this.#running.size < 2) return;
    if (this.#dice.chance(40)) this.#stop(on);
    else
      this.#isolate(on, () => {
        this.steps.push({ do: "put", on, key: this.#dice.pick(["lone", "lone", "k0"]) });
        this.#stop(on, "close");
      });
    this.#calls();
    this.#wait(1000, 60_000);
    for (const kind of this.#dice.some(["weekend", "deploy", "tokens"] as const, 35)) this[kind]();
    this.#start(on);
    this.#wait(3000, 35_000);
  }

  /** A node misses more deletions than the pool remembers. Its file can have a key that no other node ever had. */
  longAbsence(on: string): void {
    const dice = this.#dice;
    // The state file learns with the next save which keys a peer has.
    this.#wait(25_000);
    if (dice.chance(50)) this.#stop(on);
    else
      this.#isolate(on, () => {
        this.steps.push({ do: "put", on, key: "lone" });
        this.#wait(0, 30_000);
        this.#stop(on, "close");
      });
    for (const key of dice.some(KEYS, 60)) this.steps.push({ do: "remove", on: this.#any(), key });
    this.#wait(1000);
    this.steps.push({ do: "logouts", on: this.#any() });
    this.#wait(90_000);
    if (dice.chance(30)) this.deploy();
    this.#start(on);
    this.#wait(35_000);
  }

  /** A node starts from a backup. */
  oldFile(): void {
    const on = this.#any();
    for (const step of ["back-up", "restore"] as const) {
      this.#stop(on);
      this.steps.push({ do: step, on });
      this.#start(on);
      this.#wait(3000);
      this.#calls();
      if (step === "back-up" && this.#dice.chance(50)) this.weekend();
      else this.#wait(1000, 60_000);
    }
  }

  /** The pool has one member for a while. */
  alone(): void {
    const others = this.#shuffled().slice(1);
    for (const on of others) this.#stop(on);
    this.#calls();
    this.#wait(5000, 130_000);
    if (this.#dice.chance(40)) this.weekend();
    for (const on of others) this.#start(on);
    this.#wait(3000, 35_000);
  }

  /** More keys expire than the shared map has places for keys and tombstones. */
  tokens(): void {
    const deletes = this.#dice.chance(40);
    for (let round = 0; round < 4; round++) {
      this.steps.push({ do: "tokens", on: this.#any(), count: 20, ...(deletes && { deletes }) });
      this.#wait(25_000);
    }
  }

  fastClock(): void {
    const on = this.#any();
    this.steps.push({ do: "put", on: this.#any(), key: this.#dice.pick(KEYS), ttl: HOUR_MS });
    this.#wait(0, 2000);
    this.steps.push({ do: "clock", on, offsetMs: this.#dice.pick([2, 48]) * HOUR_MS });
    this.#calls();
    this.#wait(2000, 15_000, 80_000);
    this.steps.push({ do: "clock", on, offsetMs: 0 });
    this.#wait(3000, 35_000);
  }

  /** A node misses more deletions of a member's own keys than that member keeps. */
  lag(): void {
    const [on, late] = this.#shuffled();
    if (!on || !late) return;
    this.steps.push({ do: "users", on, staying: 50, visiting: 0 });
    this.#wait(3000);
    const visits = () => {
      this.steps.push({ do: "users", on, staying: 0, visiting: this.#dice.pick([10, 150, 150]) });
      this.#calls();
      this.#wait(3000, 3000, 60_000);
    };
    if (this.#dice.chance(50)) this.#isolate(late, visits);
    else {
      this.steps.push({ do: "pause", on: late, ms: 3000 });
      visits();
    }
    this.#wait(5000);
  }

  #calls(caller?: string): void {
    if (this.#running.size === 0) return;
    const dice = this.#dice;
    for (let left = 1 + dice.below(3); left > 0; left--) {
      const [on, key] = [caller ?? this.#any(), dice.pick(KEYS)];
      if (dice.chance(45)) this.steps.push({ do: "remove", on, key });
      else if (dice.chance(65)) this.#put(on, key);
      else this.steps.push({ do: "add", on, counter: "a", scope: "zone" });
      this.#wait(5, 300, 2000);
    }
  }

  #put(on: string, key: string): void {
    const ttl = this.#dice.chance(key === "k3" ? 100 : 25) && this.#dice.pick([3000, 60_000, 100 * HOUR_MS]);
    this.steps.push({ do: "put", on, key, ...(ttl && { ttl }) });
  }

  #isolate(on: string, meanwhile: () => void): void {
    this.steps.push({ do: "partition", side: [on] });
    meanwhile();
    this.steps.push({ do: "heal" });
  }

  #start(on: string): void {
    this.#running.add(on);
    this.steps.push({ do: "start", on });
  }

  #stop(on: string, by: Ending = this.#dice.pick(["leave", "leave", "close", "crash", "power-cut"])): void {
    this.#running.delete(on);
    if ((by === "crash" || by === "power-cut") && this.#dice.chance(60))
      this.steps.push({ do: "save", on }, { do: "wait", ms: 5 });
    this.steps.push({ do: "stop", on, by }, { do: "await", on });
  }

  /** Waits for one of these times. */
  #wait(...choices: number[]): void {
    this.steps.push({ do: "wait", ms: this.#dice.pick(choices) });
  }

  #any(): string {
    return this.#dice.pick([...this.#running]);
  }

  #shuffled(): string[] {
    const names: string[] = [];
    for (const name of this.#running) names.splice(this.#dice.below(names.length + 1), 0, name);
    return names;
  }
}
