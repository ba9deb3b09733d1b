/** The page's side of the simulator: sends the visitor's actions to the worker, lets time pass, and keeps the latest frame. */
import {
  defaultSettings,
  type LabAction,
  type LabSettings,
  type Moment,
  type TimedAction,
} from "@hearsay/experiments/lab/index";
import type { Frame, Request } from "../simulator/protocol.ts";
import { type Flight, flightsOf } from "./flights.ts";
import { isComparable, type Run, type Runs, runToKeep } from "./runs.ts";
import { autoSpeed } from "./speed.ts";

/** Longest real time that one frame of the display makes up for, for example after the page was hidden: ms. */
const longestTickMs = 250;
/** Least real time that the simulator gets for one frame: ms. */
const leastBudgetMs = 20;
/** When the settings change, the last action is repeated in the new pool at this time: virtual ms. */
const repeatAtMs = 1000;
/** Picture time of a single step: ms. */
const stepMs = 500;
/** Picture time after a tour has stopped the time, in which the last messages come into view: ms. */
const settleMs = 200;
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
  /** The actions that a new pool repeats. */
  #repeated: readonly TimedAction[] = [];
  /** The settings of the pool in `frame`. They differ from `settings` while a new pool starts. */
  #shownSettings = defaultSettings;
  #previous: Run | undefined;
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
    if (action.type !== "write" && action.type !== "join") this.#repeated = repetitionOf(action, this.frame);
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
    if (!again) this.#repeated = [];
    this.#nextSeek = undefined;
    this.#send({ type: "start", settings: this.settings, script: this.#repeated });
    this.play();
  }

  #send(request: Request): void {
    this.#pending.push(request);
    this.#worker.postMessage(request);
  }

  #onFrame(frame: Frame): void {
    const request = this.#pending.shift()!;
    const before = this.frame;
    if (request.type === "start") {
      if (this.runs) this.#previous = runToKeep(this.runs);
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
    if (request.type === "seek" && this.#nextSeek !== undefined) {
      this.#send({ type: "seek", to: this.#nextSeek });
      this.#nextSeek = undefined;
    }
    this.onChange?.();
  }
}

/** An action for a new pool. A restart or a healing follows its fault, after the same time as in `frame`. */
function repetitionOf(action: LabAction, frame: Frame | undefined): TimedAction[] {
  const { script = [], now = 0 } = frame ?? {};
  const fault = script.findLast(({ at, action: earlier }) => at <= now && ends(action, earlier));
  if (fault === undefined) return [{ at: repeatAtMs, action }];
  return [
    { at: repeatAtMs, action: fault.action },
    { at: repeatAtMs + Math.ceil(now) - fault.at, action },
  ];
}

function ends(action: LabAction, fault: LabAction): boolean {
  if (action.type === "heal") return fault.type === "cut" || fault.type === "cut-link";
  return (
    action.type === "restart" && (fault.type === "kill" || fault.type === "crash") && fault.member === action.member
  );
}
