/** The events of a fault test, indexed for the checkers. */
import type { Event, Operation, Phase, Plan } from "./events.ts";

export const NEVER = Number.POSITIVE_INFINITY;

export type EventOf<Type extends Event["type"]> = Event & { readonly type: Type };
export type Call<Op extends Operation["op"] = Operation["op"]> = EventOf<"call"> & {
  readonly op: Op;
  readonly end: EventOf<"end"> | undefined;
};

export interface Violation {
  /** The checker and the promise, such as `requests: twice`. */
  readonly kind: string;
  /** When the promise holds: at any speed, once the pool has had time to converge, or only on a machine with free CPU time. */
  readonly holds: "always" | "eventually" | "in time";
  readonly at: number;
  readonly text: string;
}

export type Checker = (history: History) => Iterable<Violation>;

const violation =
  (holds: Violation["holds"]) =>
  (kind: string, at: number, detail: unknown): Violation => ({
    kind,
    holds,
    at,
    text: typeof detail === "string" ? detail : JSON.stringify(detail).slice(0, 900),
  });
export const always = violation("always");
export const eventually = violation("eventually");
export const inTime = violation("in time");

export const hasSucceeded = ({ end }: Call): boolean => end !== undefined && end.code === undefined;

export function groupBy<T>(items: Iterable<T>, keyOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    (groups.get(key) ?? groups.set(key, []).get(key)!).push(item);
  }
  return groups;
}

export class History {
  readonly events: readonly Event[];
  readonly plan: Plan;
  readonly calls: readonly Call[];
  readonly #byType: Map<string, Event[]>;
  readonly #stalls: Map<string, EventOf<"stall">[]>;
  readonly #stoppedAt: Map<string, number>;

  /** @param events in the order of their times */
  constructor(events: readonly Event[]) {
    this.events = events;
    this.#byType = groupBy(events, ({ type }) => type);
    this.plan = this.all("plan")[0]!.plan;
    const ends = new Map(this.all("end").map((end) => [end.id, end]));
    this.calls = this.all("call").map((call) => ({ ...call, end: ends.get(call.id) }));
    this.#stalls = groupBy(this.all("stall"), ({ process }) => process);
    this.#stoppedAt = new Map(this.all("stop").map(({ of, at }) => [of, at]));
  }

  all<Type extends Event["type"]>(type: Type): readonly EventOf<Type>[] {
    return (this.#byType.get(type) ?? []) as EventOf<Type>[];
  }

  callsOf<Op extends Operation["op"]>(...ops: Op[]): Call<Op>[] {
    return this.calls.filter((call): call is Call<Op> => ops.includes(call.op as Op));
  }

  beginOf(phase: Phase): number {
    return this.all("phase").find((event) => event.phase === phase)?.at ?? NEVER;
  }

  /** When the runner began to end a process, by a signal or a leave. */
  stoppedAt(process: string): number {
    return this.#stoppedAt.get(process) ?? NEVER;
  }

  /** The time within a period for which a process was paused or had no CPU: ms. */
  stalledMs(process: string, from: number, to: number): number {
    const overlap = ({ since, at }: EventOf<"stall">) => Math.max(0, Math.min(to, at) - Math.max(from, since));
    return (this.#stalls.get(process) ?? []).reduce((sum, stall) => sum + overlap(stall), 0);
  }

  /** Whether any process was paused or had no CPU at some time of a period. */
  hasStall(from: number, to: number): boolean {
    return this.all("stall").some(({ since, at }) => since < to && at > from);
  }
}
