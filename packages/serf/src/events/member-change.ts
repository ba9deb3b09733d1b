/** A change of one member, as event handlers receive it. */

/** Departures come first, because a joiner may have the name or the address of a departed member. */
export const kinds = ["member-leave", "member-failed", "member-join", "member-update", "member-reap"] as const;
export type CoalescedKind = (typeof kinds)[number];

export type Departure = "member-leave" | "member-failed";

export function isDeparture(kind: string): kind is Departure {
  return kind === "member-leave" || kind === "member-failed";
}

export interface Change<M> {
  readonly kind: CoalescedKind;
  readonly name: string;
  readonly member: M;
  /** Whether this is the leave of a member that had failed before the window. */
  readonly isLateLeave?: boolean;
}
