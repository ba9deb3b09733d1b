/** Draws the histories in which documents, cache entries and scheduled jobs change their owners. */
import { KEYS, PARTS, type Part } from "../owner-model/facts.ts";
import { Dice } from "./dice.ts";
import type { Ending, History, NodeSpec, Step, Use } from "./history.ts";

/** The seeds above this number have these histories. */
export const OWNER_SEEDS = 2_000_000;
/** The seeds above this number replace the members of one side of a partition, which has written to the cache. */
export const LOST_SIDE_SEEDS = 2_100_000;
/** The seeds above this number add newcomers to a pool whose members are slow or paused. */
export const NEWCOMER_SEEDS = 3_000_000;

/** The rows of the manual's tables. The seed selects one, and each can meet deploys. */
const ROWS = ["deploy", "crash", "pause", "cut", "partition", "mixed"] as const;

const wait = (ms: number): Step => ({ do: "wait", ms });

/** @param onlyParts replaces the drawn parts of the program */
export function drawOwnerHistory(seed: number, onlyParts?: readonly Part[]): History {
  const dice = new Dice(seed);
  const row = ROWS[(seed - OWNER_SEEDS - 1) % ROWS.length]!;
  const hasStateFile = dice.chance(20);
  const nodes: NodeSpec[] = [
    ...Array.from({ length: 3 + dice.below(2) }, (_, i) => ({ name: `n${i}`, ...(hasStateFile && { hasStateFile }) })),
    ...["g0", "g1"].slice(dice.below(3)).map((name) => ({ name, isGuest: true })),
  ];
  const parts = onlyParts ?? dice.some(PARTS, 70);
  const script = new Script(dice, nodes, parts);
  script.traffic(1000);
  for (let i = 2 + dice.below(2); i > 0; i--) {
    const kind = () => (row === "mixed" ? dice.pick(["crash", "pause", "cut", "partition", "grey"]) : row);
    const inner = dice.pick([undefined, "deploy", row === "cut" || row === "partition" ? "deploy" : kind()]);
    const [first, second] = inner && dice.chance(30) ? [inner, kind()] : [kind(), inner];
    script[first](() => {
      if (!second) return script.traffic(dice.pick([300, 3000, 12_000]));
      script.traffic(dice.pick([0, 30, 300, 8000]));
      script[second](() => script.traffic(dice.pick([0, 1000, 8000])));
      script.traffic(dice.pick([0, 300, 3000]));
    });
    script.traffic(dice.pick([30, 1000, 4000]));
  }
  const owners = { parts, saveMs: dice.pick([0, 50, 500, 500, 2000]) };
  return { seed, ...(dice.chance(5) && { signedClaims: "enforce" }), owners, nodes, devices: [], steps: script.steps };
}

export function drawLostSideHistory(seed: number): History {
  const dice = new Dice(seed);
  const names = Array.from({ length: 2 + dice.below(4) }, (_, i) => `n${i}`);
  const nodes: NodeSpec[] = [...names.map((name) => ({ name })), { name: "g0", isGuest: true }];
  const script = new Script(dice, nodes, ["cache"]);
  script.traffic(3000);
  script.loseSide(names.slice(-1 - dice.below(Math.floor(names.length / 2))));
  script.traffic(4000);
  return { seed, owners: { parts: ["cache"], saveMs: 0 }, nodes, devices: [], steps: script.steps };
}

export function drawNewcomerHistory(seed: number): History {
  const dice = new Dice(seed);
  const nodes: NodeSpec[] = [
    { name: "n0" },
    { name: "n1" },
    { name: "g0", isGuest: true },
    { name: "g1", isGuest: true },
  ];
  const script = new Script(dice, nodes, PARTS);
  script.traffic(3000);
  if (seed % 2 === 1) script.scaleUpBesideSlowMembers();
  else script.deployDuringPause();
  script.traffic(4000);
  return { seed, owners: { parts: PARTS, saveMs: dice.pick([0, 50]) }, nodes, devices: [], steps: script.steps };
}

/** Each method of a situation adds its start, the steps of `meanwhile`, and its end. */
class Script {
  readonly steps: Step[] = [];
  readonly #dice: Dice;
  readonly #parts: readonly Part[];
  readonly #guests: string[];
  #running: string[];

  constructor(dice: Dice, nodes: readonly NodeSpec[], parts: readonly Part[]) {
    this.#dice = dice;
    this.#parts = parts;
    this.#guests = nodes.flatMap(({ name, isGuest }) => (isGuest ? name : []));
    this.#running = nodes.flatMap(({ name, isGuest }) => (isGuest ? [] : name));
  }

  /** Lets this time pass, with calls at its start and near its end. Repeated calls continue into the next steps. */
  traffic(ms: number): void {
    const dice = this.#dice;
    for (const share of ms > 1000 ? [0.8, 0.2] : [1]) {
      const keys = () => dice.some(KEYS, 50).join("");
      const repeated = () => ({ times: dice.pick([1, 2, 4]), everyMs: dice.pick([3, 100, 700]) });
      this.#use({ call: "edit", ms: dice.pick([0, 0, 100, 1500]), ...repeated() });
      const call = dice.pick(["set", "set", "set", "set", "delete", "delete", "clear"]);
      if (dice.chance(70)) this.#use({ call, keys: keys(), ms: dice.pick([0, 0, 0, 3000]) });
      const fetch: Use = { call: "fetch", keys: keys(), ms: dice.pick([0, 400, 5000]) };
      for (let i = dice.pick([0, 0, 2]); i > 0; i--) this.#use(fetch);
      this.#use({ call: "get", ...repeated() });
      this.steps.push(wait(ms * share));
    }
  }

  deploy(meanwhile: () => void): void {
    if (this.#guests.length === 0 || this.#dice.chance(60)) this.#restart("leave", meanwhile);
    else {
      this.#start(this.#guests.splice(0, this.#dice.pick([1, 2])));
      meanwhile();
    }
  }

  scaleUpBesideSlowMembers(): void {
    const slow = [...this.#running];
    for (const on of slow) this.steps.push({ do: "turn", on, ms: this.#dice.pick([100, 150, 300]) });
    this.traffic(1000);
    this.#start(this.#guests.splice(0));
    this.traffic(6000);
    for (const on of slow) this.steps.push({ do: "turn", on, ms: 0 });
  }

  /** The paused member is suspected, but not declared failed. */
  deployDuringPause(): void {
    const [replaced, paused] = this.#running.splice(0) as [string, string];
    this.steps.push(
      { do: "pause", on: paused, ms: this.#dice.pick([4000, 4500]) },
      wait(this.#dice.pick([2000, 2500])),
    );
    this.#start(this.#guests.splice(0, this.#dice.pick([1, 2])));
    this.steps.push(wait(100), { do: "stop", on: replaced, by: "leave" });
    this.traffic(3000);
    this.#running.push(paused);
  }

  crash(meanwhile: () => void): void {
    this.#restart(this.#dice.pick(["crash", "crash", "power-cut"]), meanwhile);
  }

  pause(meanwhile: () => void): void {
    const on = this.#dice.pick(this.#running);
    // The second of these calls is the first thing that the process does after its pause.
    for (const call of ["get", "edit"] as const) this.#use({ call, times: 3, everyMs: 20 }, on);
    this.steps.push(wait(this.#dice.pick([0, 1, 10])));
    this.steps.push({ do: "pause", on, ms: this.#dice.pick([800, 2000, 5000, 12_000, 12_000, 20_000]) });
    meanwhile();
  }

  cut(meanwhile: () => void): void {
    const on = this.#dice.pick(this.#running);
    const others = this.#running.filter((name) => name !== on);
    if (others.length > 0) this.#between({ do: "cut", on, from: this.#dice.pick(others) }, meanwhile, { do: "heal" });
  }

  partition(meanwhile: () => void): void {
    const side = this.#dice.some(this.#running, 30);
    this.steps.push({ do: "partition", side });
    meanwhile();
    // With new tags, a member returns without a refutation.
    if (this.steps.length % 2 === 0) for (const on of side) this.#use({ call: "tag" }, on);
    this.steps.push({ do: "heal" });
  }

  /** The last write of each key is on the side that ends. */
  loseSide(side: string[]): void {
    const dice = this.#dice;
    this.steps.push({ do: "partition", side });
    this.traffic(dice.pick([3000, 8000, 20_000, 110_000]));
    this.#running = this.#running.filter((name) => !side.includes(name));
    this.#use({ call: "fetch" });
    this.steps.push(wait(1000));
    this.#use({ call: dice.pick(["set", "delete", "delete", "clear"]) }, dice.pick(side));
    this.steps.push(wait(dice.pick([100, 11_000])));
    for (const on of side) this.steps.push({ do: "stop", on, by: dice.pick(["crash", "power-cut"]) });
    this.steps.push({ do: "heal" }, wait(dice.pick([0, 5000])));
    this.#start(dice.chance(60) ? side : this.#guests.splice(0));
    this.steps.push(wait(5000));
    for (const on of this.#running) this.#use({ call: "get" }, on);
    this.steps.push(wait(1000));
  }

  grey(meanwhile: () => void): void {
    const dice = this.#dice;
    const on = dice.pick(this.#running);
    const [begin, end] = dice.pick<[Step, Step]>([
      [
        { do: "turn", on, ms: dice.pick([200, 800]) },
        { do: "turn", on, ms: 0 },
      ],
      [
        { do: "link", on, loss: 0.3 },
        { do: "link", on },
      ],
      [
        { do: "clock", on, offsetMs: dice.pick([-20_000, -2000, 2000, 20_000]) },
        { do: "clock", on, offsetMs: 0 },
      ],
    ]);
    this.#between(begin, meanwhile, end);
  }

  #between(begin: Step, meanwhile: () => void, end: Step): void {
    this.steps.push(begin);
    meanwhile();
    this.steps.push(end);
  }

  /** One member always stays. */
  #restart(by: Ending, meanwhile: () => void): void {
    const dice = this.#dice;
    const names = dice.some(this.#running, 25).slice(0, Math.min(2, this.#running.length - 1));
    for (const on of names) {
      if (by === "leave" && dice.chance(25)) {
        this.#use({ call: "drain" }, on);
        this.traffic(dice.pick([30, 3000]));
      }
      this.steps.push({ do: "stop", on, by, ...(by === "leave" && dice.chance(40) && { timeoutMs: 8000 }) });
      this.#running = this.#running.filter((name) => name !== on);
    }
    meanwhile();
    if (by === "leave") for (const on of names) this.steps.push({ do: "await", on });
    this.#start(names);
  }

  #start(names: readonly string[]): void {
    for (const on of names) this.steps.push({ do: "start", on });
    this.steps.push(wait(this.#dice.pick([0, 10])));
    this.#running.push(...names);
  }

  #use(use: Use, on = this.#dice.pick(this.#running)): void {
    if (this.#parts.includes(use.call === "edit" || use.call === "drain" ? "documents" : "cache"))
      this.steps.push({ do: "use", on, ...use });
  }
}
