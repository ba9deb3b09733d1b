/** Plays a story in a test pool, restarts one member at a chosen instant of the story's operation, and checks the story's promise. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";

export const endings = ["kill", "power cut", "leave"] as const;

export const setUps = {
  "no files": {},
  "state files": { stateFile: "/data/state" },
  "signed claims": { signedClaims: "enforce", identityFile: "/data/identity" },
} as const satisfies Record<string, TestNodeOptions>;

/** The number of instants, which divide an operation evenly. */
export const instants = 12;

export interface Restart {
  readonly setUp: keyof typeof setUps;
  readonly ending: (typeof endings)[number];
  /** From 0 to `instants` - 1. */
  readonly instant: number;
  /** The time without a process: ms. */
  readonly gapMs: number;
}

export interface Story {
  readonly nodes: readonly TestNodeOptions[];
  /** Starts the operation. */
  begin(stage: Stage): Promise<Operation>;
}

export interface Operation {
  /** The duration in ms, or the condition that ends the operation. A run without a restart then measures the duration. */
  readonly lasts: number | (() => boolean);
  /** The number of the member that restarts. */
  victim(): number;
  onStop?(): void;
  /** Runs the program of the new process. */
  onStart?(node: HearsayNode): unknown;
  /** Lets the operation end, and throws if the promise is broken. */
  check(): Promise<void>;
}

interface Timer {
  dueAt: number;
  readonly everyMs: number;
  run(): void;
}

/** The pool of one run, and timers in its virtual time. They fire up to 100 ms late. */
export class Stage {
  pool!: TestPool;
  readonly restart: Restart;
  /** True from the old process's stop until `onStart` has resolved. */
  isDown = false;
  readonly #warnings = new Map<number, string[]>();
  readonly #timers = new Set<Timer>();

  private constructor(restart: Restart) {
    this.restart = restart;
  }

  static async open(story: Story, restart: Restart): Promise<Stage> {
    const stage = new Stage(restart);
    const nodes = story.nodes.map((options, index) => stage.#optionsOf(index, options));
    stage.pool = await createTestPool({ disk: "memory", nodes, advanceTimers: () => stage.#runTimers() });
    return stage;
  }

  node(index: number): HearsayNode {
    return this.pool.nodes[index]!;
  }

  add(options: TestNodeOptions = {}): Promise<HearsayNode> {
    return this.pool.add(this.#optionsOf(this.pool.nodes.length, options));
  }

  all<T>(calls: readonly Promise<T>[]): Promise<T[]> {
    return this.pool.until(Promise.all(calls));
  }

  /** The warnings and errors in the log of a member, one on each line. */
  warningsOf(index: number): string {
    return this.#warnings.get(index)!.join("\n");
  }

  /** Returns a function that stops the timer. */
  every(everyMs: number, run: () => void): () => void {
    const timer = { dueAt: this.pool.now() + everyMs, everyMs, run };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const stop = this.every(ms, () => resolve(stop()));
    });
  }

  close(): Promise<void> {
    this.#timers.clear();
    return this.pool.close();
  }

  #optionsOf(index: number, options: TestNodeOptions): TestNodeOptions {
    const warnings: string[] = [];
    const warn = (_: object, text: string) => void warnings.push(text);
    this.#warnings.set(index, warnings);
    return {
      logger: { trace: ignore, debug: ignore, info: ignore, warn, error: warn },
      ...setUps[this.restart.setUp],
      ...options,
    };
  }

  #runTimers(): void {
    for (const timer of this.#timers)
      while (this.#timers.has(timer) && this.pool.now() >= timer.dueAt) {
        timer.dueAt += timer.everyMs;
        timer.run();
      }
  }
}

/** The measured durations of each story's operation, by set-up: ms. */
const durations = new Map<Story, Partial<Record<Restart["setUp"], number>>>();

async function measure(story: Story, restart: Restart): Promise<number> {
  const stage = await Stage.open(story, restart);
  const { lasts } = await story.begin(stage);
  const beganAt = stage.pool.now();
  await stage.pool.until(lasts as () => boolean);
  const ms = stage.pool.now() - beganAt;
  await stage.close();
  durations.set(story, { ...durations.get(story), [restart.setUp]: ms });
  return ms;
}

export async function play(story: Story, restart: Restart): Promise<void> {
  const { setUp, ending, instant, gapMs } = restart;
  const stage = await Stage.open(story, restart);
  const { pool } = stage;
  try {
    const operation = await story.begin(stage);
    const { lasts } = operation;
    const ms = typeof lasts === "number" ? lasts : (durations.get(story)?.[setUp] ?? (await measure(story, restart)));
    await pool.advance(1 + Math.floor((ms * instant) / instants));
    const victim = operation.victim();
    stage.isDown = true;
    operation.onStop?.();
    if (ending === "leave") await pool.until(stage.node(victim).leave());
    pool.crash(victim, { powerCut: ending === "power cut" });
    await pool.advance(gapMs);
    const node = await pool.restart(victim);
    await operation.onStart?.(node);
    stage.isDown = false;
    await operation.check();
  } finally {
    await stage.close();
  }
}

export const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

/** The options of members without options of their own. */
export const plain = (count: number): TestNodeOptions[] => range(count).map(() => ({}));

export const inZone = (zone: string): TestNodeOptions => ({ tags: { zone }, levels: {} });

export function ignore(): void {}

export const titleOf = ({ setUp, ending, instant, gapMs }: Restart): string =>
  `with ${setUp}, ${gapMs} ms after a ${ending} at instant ${instant}`;
