/** The status of a job: its attempts and its last outcomes. Two copies merge in any order. All times are ms since 1970. */

/** A time that lies further ahead comes from a wrong clock, and would hide all others until then: ms. */
const MAX_AHEAD_MS = 3_600_000;
export const MAX_NAME_BYTES = 200;
const MAX_MESSAGE_LENGTH = 200;

/** The attempts of a tick, and of the later ticks into which it has collapsed. Both counts only rise. */
export interface Attempts {
  readonly tick: number;
  readonly begun: number;
  readonly withdrawn: number;
}

export interface Outcome {
  readonly tick: number;
  readonly endedAt: number;
}

export interface Status {
  readonly attempts?: Attempts | undefined;
  readonly success?: Outcome | undefined;
  readonly failure?: (Outcome & { readonly message: string }) | undefined;
}

export const isJobName = (name: unknown): name is string =>
  typeof name === "string" && name !== "" && Buffer.byteLength(name) <= MAX_NAME_BYTES;

export const isPlausible = (time: unknown, now: number): time is number =>
  Number.isSafeInteger(time) && Math.abs(Number(time)) <= now + MAX_AHEAD_MS;

/** The valid parts of a stored or received status. */
export function statusIn(value: unknown, now: number): Status {
  const { attempts, success, failure } = Object(value);
  const { tick, begun, withdrawn } = Object(attempts);
  const hasCounts = [begun, withdrawn].every(Number.isSafeInteger) && withdrawn >= 0 && begun >= withdrawn;
  const failed = outcomeIn(failure, now);
  const hasMessage = failed && typeof failure.message === "string";
  return {
    attempts: hasCounts && isPlausible(tick, now) ? { tick, begun, withdrawn } : undefined,
    success: outcomeIn(success, now),
    failure: hasMessage ? { ...failed, message: failure.message.slice(0, MAX_MESSAGE_LENGTH) } : undefined,
  };
}

/** Whether all parts are well-formed, whatever their times. */
export function isStatus(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const parts = Object.entries(statusIn(value, Number.POSITIVE_INFINITY));
  return parts.every(([name, part]) => part !== undefined || Reflect.get(value, name) === undefined);
}

function outcomeIn(value: unknown, now: number): Outcome | undefined {
  const { tick, endedAt } = Object(value);
  return isPlausible(tick, now) && isPlausible(endedAt, now) ? { tick, endedAt } : undefined;
}

export const merge = (a: Status, b: Status): Status => ({
  attempts: mergeAttempts(a.attempts, b.attempts),
  success: later(a.success, b.success),
  failure: later(a.failure, b.failure),
});

/** Whether the last outcome is a failure. */
export const isFailing = ({ success, failure }: Status): boolean => later(success, failure) !== success;

function mergeAttempts(a: Attempts | undefined, b: Attempts | undefined): Attempts | undefined {
  if (!a || !b) return a ?? b;
  if (a.tick !== b.tick) return a.tick > b.tick ? a : b;
  return { tick: a.tick, begun: Math.max(a.begun, b.begun), withdrawn: Math.max(a.withdrawn, b.withdrawn) };
}

/** The tick decides first, because the members' clocks differ. */
function later<T extends Outcome>(a: T | undefined, b: T | undefined): T | undefined {
  if (!a || !b) return a ?? b;
  return (b.tick - a.tick || b.endedAt - a.endedAt) > 0 ? b : a;
}
