/**
 * Each `leave()` ends (docs/guides/members.md, "Limit the time of a leave"). After the recovery, further members leave while the
 * programs keep working, because a leave that waits for each new piece of work never ends in a busy pool.
 */
import { type Checker, type Context, type Process, turnMsSince, zoneOf } from "../checker.ts";

/** The longest leave without `timeoutMs`: ms. A ring waits up to 20 s for its handlers and its listener, and a federation adds 10 s. */
const LONGEST_MS = 30_000;
/** The longest leave in a pool without faults and without running handlers: ms. A bridge needs 3 s of it. */
const CALM_MS = 5000;
/** Among distant members, the hand-overs and confirmations of a leave add up to this many round trips. */
const CALM_ROUND_TRIPS = 10;
/** Interval between the orders of a program that keeps working: ms. */
const WORK_MS = 250;
/** The number of the leaver's peers that keep working, too. */
const BUSY_PEERS = 3;

export class LeaveChecker implements Checker {
  readonly #run: Context;
  /** When each leave that is under way has begun. */
  readonly #leaves = new Map<Process, number>();
  #orders = 0;

  constructor(run: Context) {
    this.#run = run;
  }

  onEnd(process: Process, ended: Promise<boolean>): void {
    if (process.ending !== "leave") return;
    this.#leaves.set(process, this.#run.pool.now());
    void ended.then(() => this.#leaves.delete(process));
  }

  check(): void {
    for (const [{ name, machine, leaveTimeoutMs = LONGEST_MS }, since] of this.#leaves)
      if (this.#run.pool.now() > since + leaveTimeoutMs + turnMsSince(machine, since))
        this.#run.report("leaves: too long", `the leave of ${name} has not ended within ${leaveTimeoutMs} ms`);
  }

  /** Bridges have the most to wait for, and each of a zone's bridges may carry the messages. */
  async afterRecovery(): Promise<void> {
    const { nodes, history } = this.#run;
    const chosen = nodes[history.seed % nodes.length]!;
    const leavers = chosen.machine.spec.zone ? zoneOf(nodes, chosen).filter(isBridge) : [chosen];
    for (const leaver of leavers) await this.#leaveDuringWork(leaver);
  }

  async #leaveDuringWork(leaver: Process): Promise<void> {
    const run = this.#run;
    const others = zoneOf(run.nodes, leaver).filter((other) => other !== leaver);
    const servers = [leaver, ...others.slice(0, BUSY_PEERS)];
    await this.#work(servers);
    const limitMs = CALM_MS + CALM_ROUND_TRIPS * (run.history.roundTripMs ?? 0);
    const end = run.pool.now() + limitMs;
    await run.take({ do: "stop", on: leaver.machine.name, by: "leave" });
    while (this.#leaves.has(leaver) && run.pool.now() < end) await this.#work(servers);
    if (this.#leaves.has(leaver))
      run.report("leaves: waits for new work", `the leave of ${leaver.name} has not ended within ${limitMs} ms`);
  }

  /** Each server uses a new channel, counter and key. A full table or the leave may refuse these calls. */
  async #work(servers: readonly Process[]): Promise<void> {
    for (const { api, machine } of servers) {
      const order = `last orders/${this.#orders++}`;
      const scope = machine.spec.zone ? "all" : "zone";
      const calls = [
        () => api.channel(order, { scope }).publish(null),
        () => api.counter(order, { scope }).add(),
        () => api.shared.set(order, null),
      ];
      void Promise.allSettled(calls.map(async (call) => call()));
    }
    await this.#run.take({ do: "wait", ms: WORK_MS });
  }
}

const isBridge = ({ api }: Process): boolean =>
  api.metrics().some(({ name, samples }) => name === "hearsay_bridge" && samples[0]?.value === 1);
