/** Where a subscription begins in the log of one sender's process, and how certain that place is. `stream/starts.ts` decides both. */

/** Index of a record, and the number of its message. */
export interface LogPlace {
  readonly index: number;
  readonly seq: number;
}

/**
 * How well the start is known. "open": the records up to the start are older than the subscription, but later ones may be too, so the
 * log takes none. "estimated": no member that has answered was a witness of the subscription's start.
 */
export type Certainty = "open" | "estimated" | "exact";

export class LogStart {
  /** The subscription begins after this place. */
  place: LogPlace;
  certainty: Certainty = "exact";
  /** Whether messages before the first one that arrives belong to the subscription. Their number is not known. */
  isLate = false;

  constructor(place: LogPlace) {
    this.place = place;
  }

  get isOpen(): boolean {
    return this.certainty === "open";
  }

  get isExact(): boolean {
    return this.certainty === "exact";
  }

  /** Whether a proposal replaces an estimate: an exact start does, and so does an earlier estimate. */
  yieldsTo(place: LogPlace, certainty: Certainty): boolean {
    return certainty === "exact" || (certainty === "estimated" && place.index < this.place.index);
  }

  /** Moves the start to this place if the place is earlier. Returns the number of messages that the subscription gains. */
  moveBack(place: LogPlace): number {
    const gained = Math.max(0, this.place.seq - place.seq);
    if (gained > 0) this.place = place;
    return gained;
  }
}
