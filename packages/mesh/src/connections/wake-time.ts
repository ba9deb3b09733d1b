/** The earliest deadline of all connections of a node. Clearing a deadline does not move it, so a wake-up may find nothing due. */

/** The value of a deadline that is not set. */
export const never = Number.POSITIVE_INFINITY;

export class WakeTime {
  /** Monotonic ms. */
  at = never;

  /** Requests a wake-up by `deadline`. Returns `deadline`, for the field that holds it. */
  by(deadline: number): number {
    if (deadline < this.at) this.at = deadline;
    return deadline;
  }
}
