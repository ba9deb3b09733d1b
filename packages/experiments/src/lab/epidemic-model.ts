/**
 * The lab's epidemics in synchronous rounds, without a protocol around them. A round takes one interval, and its messages arrive
 * at its end. A question takes the first half, and its answer the second.
 */
import { Rng } from "@hearsay/core";
import { EpidemicRounds } from "../spread/epidemic.ts";
import type { LabAction } from "./action.ts";
import { Content, type LabListener, type LabModel, Process } from "./model.ts";
import { isEpidemic, type LabSettings } from "./settings.ts";

/** The faults that the session has caused. */
interface Faults {
  readonly sides: Uint8Array;
  process(member: number): Process;
}

export class EpidemicModel implements LabModel {
  now = 0;
  readonly #settings: LabSettings;
  readonly #listener: LabListener;
  readonly #rounds: EpidemicRounds;
  readonly #faults: Faults;
  #nextRound: number;
  /** Members that receive the rumour in the current round, when its messages arrive. */
  #arriving: number[] = [];
  #arrivesAt = Number.POSITIVE_INFINITY;

  constructor(settings: LabSettings, listener: LabListener, faults: Faults) {
    const { mode, members: nodes, fanout, loss, seed, intervalMs } = settings;
    if (!isEpidemic(mode)) throw new RangeError(`${mode} is not a round-based epidemic mode`);
    this.#settings = settings;
    this.#listener = listener;
    this.#rounds = new EpidemicRounds({ mode, nodes, fanout, loss }, new Rng(seed));
    this.#faults = faults;
    this.#nextRound = intervalMs;
    this.#rounds.reaches = (from, to) =>
      this.#takesPart(from) && this.#takesPart(to) && faults.sides[from] === faults.sides[to];
    this.#rounds.onMessage = (from, to, carries, arrives) => this.#onMessage(from, to, carries, arrives);
  }

  run(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      const next = Math.min(this.#arrivesAt, this.#nextRound);
      if (next > end) break;
      this.now = next;
      if (next === this.#arrivesAt) this.#arrive();
      else this.#round();
    }
    this.now = end;
  }

  act(action: LabAction): void {
    if (action.type !== "infect") return;
    // A new rumour replaces the previous one.
    this.#rounds.reset();
    this.#arriving = [];
    this.#rounds.infect(action.member);
    this.#listener.onRumour(action.member);
    // The first round begins at once, so that the rounds can be counted from here.
    this.#nextRound = this.now;
  }

  #takesPart(member: number): boolean {
    return this.#faults.process(member) === Process.runs;
  }

  #round(): void {
    const { intervalMs, members } = this.#settings;
    const before = Array.from({ length: members }, (_, member) => this.#rounds.has(member));
    this.#rounds.round();
    this.#arriving = before.flatMap((had, member) => (!had && this.#rounds.has(member) ? [member] : []));
    this.#arrivesAt = this.#nextRound = this.now + intervalMs;
  }

  #arrive(): void {
    for (const member of this.#arriving) this.#listener.onRumour(member);
    this.#arriving = [];
    this.#arrivesAt = Number.POSITIVE_INFINITY;
  }

  #onMessage(from: number, to: number, carries: boolean, arrives: boolean): void {
    if (!this.#takesPart(from)) return;
    const { mode, intervalMs } = this.#settings;
    const half = intervalMs / 2;
    // A pushed rumour travels as long as a question and its answer together.
    const isAnswer = carries && mode === "pull";
    const sentAt = this.now + (isAnswer ? half : 0);
    const arrivesAt = this.now + (carries ? 2 * half : half);
    this.#listener.onMessage(
      from,
      to,
      carries ? Content.rumour : Content.check,
      sentAt,
      arrives ? arrivesAt : undefined,
    );
  }
}
