/** Steady writes of all nodes: each write arrives soon in a calm pool, and the last writes arrive despite faults. */
import { type Checker, type Context, idOf, isCalmSince, type Process, type Violation, valueFor } from "../checker.ts";
import type { SteadyWrites } from "../history.ts";

/** Interval between two checks, each of which makes the writes that are due: ms. */
export const WRITE_MS = 100;
/** The time in which every write reaches all members of a calm pool: ms. */
const SPREAD_MS = 1500;

interface Write {
  readonly writer: Process;
  readonly map: SteadyWrites["maps"][number];
  readonly key: string;
  /** Later writes have higher ids. */
  readonly id: number;
  readonly at: number;
}

export class SteadyWriteChecker implements Checker {
  readonly #run: Context;
  readonly #writes: Write[] = [];
  /** The number of writes whose time to spread has ended. */
  #judged = 0;
  /** By process: the number of its writes to each map. */
  readonly #counts = new Map<Process, number>();
  #isWriting = true;

  constructor(run: Context) {
    this.#run = run;
  }

  check(): void {
    const run = this.#run;
    if (this.#isWriting) for (const process of run.nodes) this.#writeDue(process);
    for (const write of this.#writes.slice(this.#judged)) {
      if (run.pool.now() < write.at + SPREAD_MS) break;
      this.#judged++;
      if (!isCalmSince(run, write.at)) continue;
      const audience = run.nodes.filter(({ readyAt }) => readyAt !== undefined && readyAt <= write.at);
      for (const text of gaps(write, audience)) run.report("steady writes: late in a calm pool", text);
    }
  }

  onHealed(): void {
    this.#isWriting = false;
  }

  *unmet(): Iterable<Violation> {
    const latest = new Map(this.#writes.map((write) => [`${write.map} ${write.key}`, write]));
    for (const write of latest.values())
      for (const text of gaps(write, this.#run.nodes)) yield { kind: "steady writes: never arrive", text };
  }

  #writeDue(writer: Process): void {
    const run = this.#run;
    const { maps, rate, keys, bytes } = run.history.writes!;
    const at = run.pool.now();
    if (writer.readyAt === undefined || writer.machine.pausedUntil > at) return;
    const due = Math.floor(((at - writer.readyAt) * rate) / 1000);
    for (let count = this.#counts.get(writer) ?? 0; count < due; count++) {
      const key = `${writer.machine.name}/${count % keys}`;
      for (const map of maps) {
        const id = this.#writes.length;
        this.#writes.push({ writer, map, key, id, at });
        void run.call(writer, `${map}.set ${key} ${id}`, writer.api[map].set(key, valueFor(id, bytes)));
      }
    }
    this.#counts.set(writer, due);
  }
}

/** Describes each reader that holds neither the write nor a later one. The writes of an ended process are not judged. */
function* gaps({ writer, map, key, id }: Write, readers: readonly Process[]): Iterable<string> {
  if (writer.ending) return;
  for (const { api, name } of readers) {
    const held = idOf((map === "shared" ? api.shared : api.state.of(writer.machine.name)).get(key));
    if (held === undefined || held < id) yield `${name} lacks write ${id} of ${writer.name} to ${map} ${key}`;
  }
}
