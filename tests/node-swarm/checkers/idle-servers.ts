/**
 * Runs a server without clients on each node, so that minutes of faults take little CPU time. `RecoveryChecker` probes its ring, cache and
 * job. This checker demands that each server's writes and messages reach all servers after the faults.
 */
import type { Checker, Context, Process, Violation } from "../checker.ts";

const NAME = "server";
export const SERVER_JOB = "job";
const JOB_EVERY_MS = 10_000;
/** The time in which a write reaches all members of a calm pool: ms. */
const GOSSIP_MS = 2000;

/** Registers the server's only job under this name. */
export function scheduleServerJob({ library, pool }: Context, { api, service }: Process, name: string): void {
  library.schedule(api, name, { everyMs: JOB_EVERY_MS }, () => service!.lastRuns.set(SERVER_JOB, pool.now()));
}

export class IdleServerChecker implements Checker {
  readonly #run: Context;
  /** The messages that each process has received. */
  readonly #received = new Map<Process, Set<unknown>>();
  #hasAnnounced = false;

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    const { history, library } = this.#run;
    const { api } = process;
    const ring = api.ring();
    ring.onRelease(() => {});
    const majority = history.servers!.hasMajority === true;
    const cache = library.createCache<string>(api, { name: NAME, maxBytes: 2 ** 20, majority });
    process.service = { ring, cache, lastRuns: new Map([[SERVER_JOB, 0]]) };
    scheduleServerJob(this.#run, process, SERVER_JOB);
    void this.#subscribe(process).catch((error) => this.#run.call(process, "subscribe", Promise.reject(error)));
    this.#announce(process, "started");
  }

  async *unmet(): AsyncIterable<Violation> {
    const { nodes, pool } = this.#run;
    if (!this.#hasAnnounced) {
      this.#hasAnnounced = true;
      for (const process of nodes) this.#announce(process, "recovered");
      await pool.advance(GOSSIP_MS);
    }
    for (const reader of nodes)
      for (const { name, api } of nodes) {
        const news = `${name} recovered`;
        const arrived = {
          "own key": reader.api.state.of(api.name).get(NAME) === news,
          "shared key": reader.api.shared.get(api.name) === news,
          counter: reader.api.counter(NAME).value() === api.counter(NAME).value(),
          message: this.#received.get(reader)!.has(news),
        };
        for (const [what, hasArrived] of Object.entries(arrived))
          if (!hasArrived) yield { kind: `recovery: ${what}`, text: `${reader.name} lacks the ${what} of ${name}` };
      }
  }

  async #subscribe(process: Process): Promise<void> {
    const received = new Set<unknown>();
    this.#received.set(process, received);
    for await (const { value } of process.api.channel(NAME).subscribe()) received.add(value);
  }

  #announce(process: Process, event: string): void {
    const run = this.#run;
    const { name, api } = process;
    const news = `${name} ${event}`;
    void run.call(process, "state.set", api.state.set(NAME, news));
    void run.call(process, "shared.set", api.shared.set(api.name, news));
    void run.call(process, "counter.add", api.counter(NAME).add(1));
    void run.call(process, "publish", api.channel(NAME).publish(news));
  }
}
