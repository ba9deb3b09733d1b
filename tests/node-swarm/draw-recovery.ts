/**
 * Draws the histories of faults that trigger the nodes' own guards: crash loops, replaced machines, scaling in without leaves, slow starts,
 * long partitions and wrong clocks. A history has two such episodes. The second one follows the first at once, or happens within it.
 */
import { FORGET_MS } from "./checkers/memory.ts";
import { Dice } from "./dice.ts";
import type { History, NodeSpec, Step } from "./history.ts";

/** The seeds above this number have these histories. */
export const RECOVERY_SEEDS = 20_000_000;

/** The seed selects the first episode. */
const EPISODES = ["crashLoop", "longPartition", "replacement", "scaleIn", "slowStart", "wrongClock"] as const;
/** This machine may restart, but is never retired. The sides of a long partition find each other only through a seed. */
const SEED_MACHINE = "n0";

export function drawRecoveryHistory(seed: number): History {
  const dice = new Dice(seed);
  const first = EPISODES[(seed - RECOVERY_SEEDS - 1) % EPISODES.length]!;
  const second = dice.pick(EPISODES);
  const isForgetful = [first, second].includes("longPartition");
  const isSigned = dice.chance(15);
  const outage = new Outage(dice, 3 + dice.below(3), dice.chance(40));
  const writeKeys = () => outage.writeKeys();
  writeKeys();
  if (first !== second && dice.chance(50)) outage[first](() => outage[second](writeKeys));
  else for (const episode of [first, second]) outage[episode](writeKeys);
  if (isSigned && dice.chance(50)) outage.lostKey();
  return {
    seed,
    ...(isSigned && { signedClaims: "enforce" }),
    servers: { isForgetful },
    nodes: outage.nodes,
    devices: [],
    steps: outage.steps,
  };
}

/** Each method of an episode adds its start, the steps of `meanwhile`, and its end. */
class Outage {
  readonly nodes: NodeSpec[];
  readonly steps: Step[] = [];
  readonly #dice: Dice;
  /** The machines that have not been retired. */
  readonly #machines: Set<string>;
  #keyCount = 0;

  constructor(dice: Dice, count: number, hasStateFile: boolean) {
    this.#dice = dice;
    this.nodes = Array.from({ length: count }, (_, i) => ({ name: `n${i}`, ...(hasStateFile && { hasStateFile }) }));
    this.#machines = new Set(this.nodes.map(({ name }) => name));
  }

  /** Each machine writes a new shared key. Some machines then delete theirs. */
  writeKeys(): void {
    const writes = [...this.#machines].map((on) => ({ on, key: `k${this.#keyCount++}` }));
    for (const write of writes) this.steps.push({ do: "put", ...write });
    this.#wait(300, 2000);
    for (const write of this.#dice.some(writes, 30)) this.steps.push({ do: "remove", ...write });
    this.#wait(30, 2000);
  }

  /** A supervisor restarts the processes more often than flap damping allows. */
  crashLoop(meanwhile: () => void): void {
    const looping = this.#someButNotAll(40);
    for (let round = 0; round < 7; round++) {
      const remaining = looping.filter((name) => this.#machines.has(name));
      for (const on of remaining) this.steps.push({ do: "stop", on, by: "crash" });
      this.#wait(1000, 2000);
      for (const on of remaining) this.steps.push({ do: "start", on });
      this.#wait(2000, 4000);
      if (round === 0) meanwhile();
    }
  }

  /** The sides forget each other, and their tombstones. */
  longPartition(meanwhile: () => void): void {
    this.steps.push({ do: "partition", side: this.#someButNotAll(50) });
    this.writeKeys();
    meanwhile();
    this.#wait(FORGET_MS);
    this.steps.push({ do: "heal" });
    this.#wait(0, 3000, 15_000);
  }

  /** Machines are lost, and as many start under new names. */
  replacement(meanwhile: () => void): void {
    const count = this.#retireSome();
    meanwhile();
    for (let i = 0; i < count; i++) this.steps.push({ do: "start", on: this.#newMachine() });
    this.#wait(30, 3000);
  }

  scaleIn(meanwhile: () => void): void {
    this.#retireSome();
    meanwhile();
  }

  /** New processes block soon after their start, as when they load a framework, and then have slow turns. */
  slowStart(meanwhile: () => void): void {
    const dice = this.#dice;
    const restarted = this.#someButNotAll(30);
    for (const on of restarted) this.steps.push({ do: "stop", on, by: "leave" }, { do: "await", on });
    const starting = dice.chance(50) ? restarted : [...restarted, this.#newMachine()];
    for (const on of starting) {
      this.steps.push({ do: "start", on });
      this.#wait(10, 30, 300);
      this.steps.push({ do: "pause", on, ms: dice.pick([3000, 12_000, 25_000]) });
      this.steps.push({ do: "turn", on, ms: dice.pick([0, 800, 3000]) });
    }
    meanwhile();
    this.#wait(3000, 20_000);
    for (const on of starting) this.steps.push({ do: "turn", on, ms: 0 });
  }

  /** Machines run with a wrong clock until a time server corrects it. */
  wrongClock(meanwhile: () => void): void {
    const machines = this.#dice.some([...this.#machines], 40);
    const offsetMs = this.#dice.pick([-120, -4, 1, 30, 120]) * 60_000;
    for (const on of machines) this.steps.push({ do: "clock", on, offsetMs });
    this.#wait(3000, 15_000);
    meanwhile();
    for (const on of machines) this.steps.push({ do: "clock", on, offsetMs: 0 });
  }

  /** A machine restarts without its identity file. A machine that joins afterwards accepts the new key. */
  lostKey(): void {
    const on = this.#dice.pick([...this.#machines]);
    this.steps.push({ do: "stop", on, by: "crash" }, { do: "lose-identity", on }, { do: "start", on });
    if (this.#dice.chance(50)) this.steps.push({ do: "start", on: this.#newMachine() });
  }

  /** Returns the number of retired machines. */
  #retireSome(): number {
    const candidates = [...this.#machines].filter((name) => name !== SEED_MACHINE);
    const retired = candidates.length > 0 ? this.#dice.some(candidates, 50) : [];
    const by = this.#dice.pick(["power-cut", "power-cut", "crash"]);
    for (const on of retired) {
      this.#machines.delete(on);
      this.steps.push({ do: "stop", on, by, isFinal: true });
    }
    this.#wait(0, 3000, 15_000);
    return retired.length;
  }

  #newMachine(): string {
    const name = `g${this.nodes.length}`;
    this.nodes.push({ ...this.nodes[0], name, isGuest: true });
    this.#machines.add(name);
    return name;
  }

  #someButNotAll(percent: number): string[] {
    return this.#dice.some([...this.#machines], percent).slice(0, this.#machines.size - 1);
  }

  /** Waits for one of these times. */
  #wait(...choices: number[]): void {
    this.steps.push({ do: "wait", ms: this.#dice.pick(choices) });
  }
}
