/** Runs the guides' samples on all servers. Without a fault, each result is right, no call is refused, and no server warns. */
import type { Checker, Context, Process } from "../checker.ts";
import type { Call } from "../history.ts";
import { type Sample, samples } from "../samples.ts";

/** Interval between two checks, each of which makes the calls that are due: ms. */
export const ORDER_MS = 250;
const TICK_MS = 10_000;

export class SampleChecker implements Checker {
  readonly #run: Context;
  readonly #samples: ReadonlyMap<string, Sample>;
  readonly #drained = new Set<Process>();
  #beganAt: number | undefined;
  #orders = 0;
  #ticks = 0;
  #turns = 0;
  #isOpen = true;

  constructor(run: Context) {
    this.#run = run;
    this.#samples = new Map(
      run.history.shop!.samples.map((name) => {
        const expect = (isRight: boolean, text: string) => isRight || run.report(`samples: ${name}`, text);
        return [name, samples[name]({ run, expect, anyServer: () => this.#anyServer() })];
      }),
    );
  }

  onStart(server: Process): void {
    this.#callAll(server, "starts", (sample) => sample.onStart?.(server));
  }

  /** Like `run`, the program lets its open calls end before the leave. */
  onCall(call: Call, server: Process): void {
    if (call.do === "drain") this.#drained.add(server);
  }

  check(): void {
    const { pool, history } = this.#run;
    if (!this.#isOpen || this.#servers.length === 0) return;
    this.#beganAt ??= pool.now();
    const elapsedMs = pool.now() - this.#beganAt;
    for (; this.#orders < (elapsedMs * history.shop!.ordersPerSecond) / 1000; this.#orders++) {
      const [server, order] = [this.#anyServer(), this.#orders];
      this.#callAll(server, `order ${order}`, (sample) => sample.onOrder?.(server, order));
    }
    for (; this.#ticks < elapsedMs / TICK_MS; this.#ticks++) {
      for (const server of this.#servers) this.#callAll(server, "ticks", (sample) => sample.onTick?.(server));
      this.#checkHealth();
    }
  }

  onHealed(): void {
    this.#isOpen = false;
  }

  onFinish(): void {
    for (const { name, machine } of this.#run.started)
      if (machine.warnings.length > 0) this.#run.report("samples: warning", `${name}: ${machine.warnings[0]}`);
  }

  get #servers(): Process[] {
    return this.#run.nodes.filter((server) => server.readyAt !== undefined && !this.#drained.has(server));
  }

  #anyServer(): Process {
    // A fixed rotation would give a server's orders the same partners each time.
    const servers = this.#servers;
    return servers[(Math.imul(++this.#turns, 0x9e3779b1) >>> 8) % servers.length]!;
  }

  #callAll(server: Process, what: string, call: (sample: Sample) => unknown): void {
    for (const [name, sample] of this.#samples) {
      const result = call(sample);
      if (result instanceof Promise) void this.#run.call(server, `${name} ${what}`, result);
    }
  }

  #checkHealth(): void {
    for (const { name, api } of this.#servers)
      for (const { code, message } of api.health().reasons) this.#run.report(`samples: ${code}`, `${name}: ${message}`);
  }
}
