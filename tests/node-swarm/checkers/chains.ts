/** The order of writes and messages (docs/start/guarantees.md#writes-and-messages), between members that stay connected. */
import type { HearsayNode } from "hearsay";
import { Chains } from "../../order/chains.ts";
import type { Checker, Context, Process, Violation } from "../checker.ts";
import { Dice } from "../dice.ts";

/** Interval between two checks, each of which begins a chain: ms. */
export const CHAIN_MS = 200;

export class ChainChecker implements Checker {
  readonly #run: Context;
  readonly #dice: Dice;
  readonly #chains: Chains;
  /** By the names of a sender and a receiver: the latest time at which a fault lay between them. */
  readonly #partedAt = new Map<string, number>();
  #isPlaying = true;

  constructor(run: Context) {
    this.#run = run;
    this.#dice = new Dice(run.history.seed + 0.5);
    this.#chains = new Chains({
      dice: this.#dice,
      now: () => run.pool.now(),
      nodes: () => this.#ready.map(({ api }) => api),
      wereConnected: (sender, receiver, since) => this.#wereConnected(sender, receiver, since),
      report: (kind, text) => run.report(kind, text),
    });
  }

  onStart({ api }: Process): void {
    this.#chains.serve(api);
  }

  onKill({ api }: Process): void {
    this.#chains.onKill(api);
  }

  check(): void {
    const ready = this.#ready;
    for (const sender of ready) for (const receiver of ready) this.#watch(sender, receiver);
    const running = ready.filter((process) => !this.#isPaused(process));
    if (this.#isPlaying && running.length > 0) this.#chains.begin(this.#dice.pick(running).api);
  }

  onHealed(): void {
    this.#isPlaying = false;
  }

  *unmet(): Iterable<Violation> {
    for (const text of this.#chains.lostWrites()) yield { kind: "order: a reaction loses", text };
    const { judged } = this.#chains;
    if (Object.values(judged).includes(0)) yield { kind: "order: no messages", text: JSON.stringify(judged) };
  }

  get #ready(): Process[] {
    return this.#run.nodes.filter(({ readyAt }) => readyAt !== undefined);
  }

  #wereConnected(from: HearsayNode, to: HearsayNode, since: number): boolean {
    const [sender, receiver] = [from, to].map((node) => this.#ready.find(({ api }) => api === node));
    if (!sender || !receiver || receiver.readyAt! > since) return false;
    this.#watch(sender, receiver);
    return (this.#partedAt.get(`${sender.name} ${receiver.name}`) ?? 0) < since;
  }

  /** A pause parts no members. */
  #watch(sender: Process, receiver: Process): void {
    if (this.#isPaused(sender) || this.#isPaused(receiver)) return;
    if (!this.#run.reaches(sender, receiver) || !this.#run.reaches(receiver, sender))
      this.#partedAt.set(`${sender.name} ${receiver.name}`, this.#run.pool.now());
  }

  #isPaused({ machine }: Process): boolean {
    return machine.pausedUntil > this.#run.pool.now();
  }
}
