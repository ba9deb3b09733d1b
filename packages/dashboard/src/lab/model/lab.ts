/** The page's side of the simulator: sends the visitor's actions to the worker, lets time pass, and keeps the latest frame. */
import { defaultSettings, type LabAction, type LabSettings, type Moment } from "@hearsay/experiments/lab/index";
import type { Frame, Request } from "../simulator/protocol.ts";
import { type Flight, flightsOf } from "./flights.ts";
import { type Repetition, repetitionOf, scriptFor } from "./repetition.ts";
import { isComparable, type Run, type Runs, runToKeep } from "./runs.ts";
import { autoSpeed } from "./speed.ts";

/** Longest real time that one frame of the display makes up for, for example after the page was hidden: ms. Higher values make the picture jump. */
const longestTickMs = 250;
/** Least real time that the simulator gets for one frame: ms. About one frame at 60 Hz. */
const leastBudgetMs = 20;
/** Picture time of a single step: ms. */
const stepMs = 500;
/** Picture time after a tour has stopped the time, in which the last messages come into view: ms. */
const settleMs = 200;
/** Most messages that are drawn in flight. Higher values make each frame slower. */
const mostFlights = 250;
/** Requests in advance, so that the simulator has work while the page draws. */
const mostPending = 2;

export class Lab {
  settings: LabSettings = defaultSettings;
  frame: Frame | undefined;
  isPlaying = true;
  /** The simulator could not be loaded, or has thrown an error. */
  hasFailed = false;
  /** Virtual time per real time; undefined: chosen by what happens. */
  chosenSpeed: number | undefined;
  flights: Flight[] = [];
  /** Clock of the picture: ms. */
  clock = 0;
  /** The latest time that this session has reached: virtual ms. */
  reachedMs = 0;
  /** Called after each frame and each change. */
  onChange: (() => void) | undefined;
  readonly #worker: Worker;
  /** Requests without an answer, in their order. */
  #pending: Request[] = [];
  #repeated: Repetition | undefined;
  /** The settings of the pool in `frame`. They differ from `settings` while a new pool starts. */
  #shownSettings = defaultSettings;
  #previous: Run | undefined;
  /** The runs at `reachedMs`. A look back does not cut off the run with which the next pool is compared. */
  #reachedRuns: Runs | undefined;
  #nextSeek: number | undefined;
  #stopsAt = Number.POSITIVE_INFINITY;

  constructor(worker: Worker) {
    this.#worker = worker;
    worker.onmessage = ({ data }: MessageEvent<Frame>) => this.#onFrame(data);
    worker.onerror = () => {
      this.hasFailed = true;
      this.pause();
    };
    this.change({});
  }

  get speed(): number {
    return this.chosenSpeed ?? autoSpeed(this.settings, this.frame?.now ?? 0, this.frame?.story);
  }

  /** The run in `frame`, and the run of the same kind of action in an earlier pool. */
  get runs(): Runs | undefined {
    if (this.frame?.story === undefined) return undefined;
    const run = { settings: this.#shownSettings, story: this.frame.story };
    return { run, previous: this.#previous && isComparable(run, this.#previous) ? this.#previous : undefined };
  }

  /** True until the simulator has created the pool. */
  get isStarting(): boolean {
    return this.#pending.some(({ type }) => type === "start");
  }

  /** The latest moment that `seek` has asked for, until the simulator has computed it: virtual ms. */
  get soughtMs(): number | undefined {
    return this.#nextSeek ?? this.#pending.findLast((request) => request.type === "seek")?.to;
  }

  /** Whether time stands at the moment of the last `aim`. */
  get hasArrived(): boolean {
    return this.frame?.goal?.isReached === true && this.#pending.every(({ type }) => /run|choose/.test(type));
  }

  /** Lets time run up to a moment; undefined: without an end. */
  aim(moment: Moment | undefined): void {
    this.#send({ type: "aim", moment });
    this.play();
  }

  /** Goes to the moment of the last `aim` at once. */
  skip(): void {
    this.#send({ type: "skip" });
  }

  /** Called for each frame of the display. */
  tick(realMs: number): void {
    if (!this.isPlaying) return;
    const ms = Math.min(realMs, longestTickMs);
    this.clock += ms;
    this.flights = this.flights.filter(({ startsAt, lastsMs }) => startsAt + lastsMs > this.clock);
    if (this.clock >= this.#stopsAt) this.pause();
    else if (this.#pending.length < mostPending) {
      this.#send({ type: "run", ms: ms * this.speed, budgetMs: Math.max(leastBudgetMs, ms) });
    }
  }

  act(action: LabAction): void {
    if (action.type !== "write" && action.type !== "join") {
      const { script = [], now = 0 } = this.frame ?? {};
      this.#repeated = repetitionOf(this.settings, script, { at: Math.ceil(this.soughtMs ?? now), action });
    }
    this.#sendNextSeek();
    this.#send({ type: "act", action });
    this.play();
  }

  play(): void {
    this.isPlaying = true;
    this.#stopsAt = Number.POSITIVE_INFINITY;
    this.onChange?.();
  }

  pause(): void {
    this.isPlaying = false;
    this.onChange?.();
  }

  /** Plays for a moment. */
  step(): void {
    this.play();
    this.#stopsAt = this.clock + stepMs;
  }

  /** While one moment is computed, only the latest other one is remembered: a drag asks for many. */
  seek(to: number): void {
    if (this.#pending.some(({ type }) => type === "seek")) this.#nextSeek = to;
    else this.#send({ type: "seek", to });
  }

  /** Asks for the list of a member in all further frames. */
  choose(member: number | undefined): void {
    this.#send({ type: "choose", member });
  }

  /** Creates a new pool. `again` repeats the last action in it, so that the two can be compared. */
  change(changes: Partial<LabSettings>, again = true): void {
    // A join is not repeated, so a newcomer would never start.
    this.settings = { ...this.settings, hasNewcomer: false, ...changes };
    if (!again) this.#repeated = undefined;
    this.#nextSeek = undefined;
    this.#send({ type: "start", settings: this.settings, script: scriptFor(this.settings, this.#repeated) });
    this.play();
  }

  #send(request: Request): void {
    this.#pending.push(request);
    this.#worker.postMessage(request);
  }

  #sendNextSeek(): void {
    if (this.#nextSeek !== undefined) this.#send({ type: "seek", to: this.#nextSeek });
    this.#nextSeek = undefined;
  }

  #onFrame(frame: Frame): void {
    const request = this.#pending.shift()!;
    const before = this.frame;
    if (request.type === "start") {
      if (this.#reachedRuns) this.#previous = runToKeep(this.#reachedRuns);
      this.#shownSettings = request.settings;
    }
    if (/start|seek|skip/.test(request.type) || before === undefined) this.flights = [];
    else {
      const base = { virtual: before.now, picture: this.clock, speed: this.speed };
      this.flights.push(...flightsOf(frame.messages, base));
      if (this.flights.length > mostFlights) this.flights.splice(0, this.flights.length - mostFlights);
    }
    this.frame = frame;
    if (this.hasArrived) this.#stopsAt = Math.min(this.#stopsAt, this.clock + settleMs);
    // A new pool begins a new timeline, and an action ends what was to come after it.
    this.reachedMs = /start|act/.test(request.type) ? frame.now : Math.max(this.reachedMs, frame.now);
    if (frame.now === this.reachedMs) this.#reachedRuns = this.runs;
    if (request.type === "seek") this.#sendNextSeek();
    this.onChange?.();
  }
}
