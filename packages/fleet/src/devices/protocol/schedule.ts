/**
 * When a device is awake. The clocks of devices are wrong, so a schedule is sent with the time since its start, and each receiver
 * converts it to its own monotonic clock.
 */
export interface Schedule {
  /** Start of one of the times awake: monotonic ms. */
  readonly wokeAt: number;
  /** ms; 1 … `maxScheduleMs`. */
  readonly awakeMs: number;
  /** Time from one start to the next: ms; 1 … `maxScheduleMs`. With `awakeMs` or less, the device is always awake. */
  readonly periodMs: number;
}

/** Longest period: ms. Also the period of a device whose program decides when it wakes up. */
export const maxScheduleMs = 0xffff_ffff;

/** Time since the start of the present or latest time awake: ms. */
export function msSinceWake({ wokeAt, periodMs }: Schedule, now: number): number {
  return (((now - wokeAt) % periodMs) + periodMs) % periodMs;
}

/** How long the device is still awake: ms. 0: it sleeps. */
export function awakeForMs(schedule: Schedule, now: number): number {
  if (schedule.awakeMs >= schedule.periodMs) return Number.POSITIVE_INFINITY;
  return Math.max(0, schedule.awakeMs - msSinceWake(schedule, now));
}

/** Whether two devices are regularly awake at the same time. With different periods they are, sooner or later. */
export function areAwakeTogether(a: Schedule, b: Schedule): boolean {
  if (a.periodMs !== b.periodMs) return true;
  const bAfterA = msSinceWake(a, b.wokeAt);
  return bAfterA < a.awakeMs || a.periodMs - bAfterA < b.awakeMs;
}
