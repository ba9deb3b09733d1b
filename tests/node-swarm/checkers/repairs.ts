/** Anti-entropy on a thin link: a large difference of keys ends while the link is still thin. */
import { type Checker, type Context, idOf, type Process, type Violation, valueFor } from "../checker.ts";
import type { Call, Step } from "../history.ts";

/** Time for members to find each other again, and for the streams of an interrupted repair to end: ms. */
const REUNION_MS = 30_000;

/** The time from the last fault within which a difference has to end: ms. */
export const repairMs = (bytes: number, bytesPerSecond: number): number =>
  REUNION_MS + (2 * 1000 * bytes) / bytesPerSecond;

export class RepairChecker implements Checker {
  readonly #run: Context;
  /** The index of a write is its id. */
  readonly #writes: { readonly writer: Process; readonly map: "state" | "shared" }[] = [];
  #bytes = 0;
  /** The rate of the thinnest link so far. */
  #bytesPerSecond = Number.POSITIVE_INFINITY;
  /** The time of the latest fault or write. */
  #changedAt = 0;

  constructor(run: Context) {
    this.#run = run;
  }

  onFault(step: Step): void {
    this.#changedAt = this.#run.pool.now();
    if (step.do === "link" && step.bytesPerSecond)
      this.#bytesPerSecond = Math.min(this.#bytesPerSecond, step.bytesPerSecond);
  }

  onCall(call: Call, writer: Process): void {
    if (call.do !== "fill") return;
    const { map, count, bytes } = call;
    this.#changedAt = this.#run.pool.now();
    this.#bytes += count * bytes * this.#run.history.repairs!.copies;
    const writes = Array.from({ length: count }, () => {
      const id = this.#writes.push({ writer, map }) - 1;
      return writer.api[map].set(`item/${id}`, valueFor(id, bytes));
    });
    void this.#run.call(writer, `${map}.set ${count} keys`, Promise.all(writes));
  }

  check(): void {
    const run = this.#run;
    const calmMs = run.pool.now() - Math.max(this.#changedAt, run.disturbedAt);
    if (calmMs < repairMs(this.#bytes, this.#bytesPerSecond)) return;
    for (const { text } of this.unmet()) run.report("repairs: late", text);
  }

  *unmet(): Iterable<Violation> {
    for (const { api, name } of this.#run.nodes) {
      const { length } = this.#writes.filter(({ writer, map }, id) => {
        const copy = map === "shared" ? api.shared : api.state.of(writer.machine.name);
        return !writer.ending && idOf(copy.get(`item/${id}`)) !== id;
      });
      if (length > 0) yield { kind: "repairs: never", text: `${name} lacks ${length} of ${this.#writes.length} keys` };
    }
  }
}
