/** The public types of scheduled jobs. */

/** The ticks of a job. */
export type ScheduleOptions =
  | {
      /** Ticks are the multiples of this number of ms since 1970. */
      readonly everyMs: number;
    }
  | {
      /** Returns the first tick after a time, or null if there is none. It may be called with any time, in any order. */
      readonly next: (after: Date) => Date | null | undefined;
    };

/** The argument of a job's function. */
export interface Tick {
  /** When the tick was due. A repeated tick has the same time. */
  readonly time: Date;
  /** Fires when the run is aborted. Its tick is then repeated, unless both of its attempts are used. */
  readonly signal: AbortSignal;
}

/** The result of `schedule`. */
export interface ScheduledJob extends AsyncDisposable {
  /** Gives the job to the other members. A run may continue for 10 s, and is then aborted. */
  close(): Promise<void>;
}
