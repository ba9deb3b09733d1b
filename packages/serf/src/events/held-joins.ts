/**
 * Holds back a member's join while another member has the same address and port. A replacement can join before its predecessor is
 * declared failed, and a handler that deletes by address would then delete the replacement. A repeated join would restore it, but a
 * handler that deletes by name would list it twice. So a join is repeated only if it was reported before that departure.
 */
import { type Change, isDeparture } from "./member-change.ts";

/** Longest wait of a join, which outlasts the usual detection of a failure: ms. Higher values delay the handlers for longer. */
const maxHoldMs = 60_000;

/** A member between its join and its departure. */
interface Occupant<M> {
  readonly name: string;
  member: M;
  /** Whether an update waits behind the join. */
  hasUpdate: boolean;
}

export type LateLeaveListener<M> = (departed: M, replacement: M) => void;

export class HeldJoins<M> {
  readonly #onLateLeave: LateLeaveListener<M> | undefined;
  readonly #endpointOf: (member: M) => string;
  /** By endpoint, then by name. */
  readonly #occupants = new Map<string, Map<string, Occupant<M>>>();
  /** The end of each wait, earliest first. */
  readonly #held = new Map<Occupant<M>, number>();

  constructor(endpointOf: (member: M) => string, onLateLeave?: LateLeaveListener<M>) {
    this.#endpointOf = endpointOf;
    this.#onLateLeave = onLateLeave;
  }

  /** When the first wait ends: ms; Infinity if no join waits. */
  get deadline(): number {
    return this.#held.values().next().value ?? Number.POSITIVE_INFINITY;
  }

  /** Takes the changes of a window, and returns the changes to report now. */
  pass(changes: readonly Change<M>[], now: number): Change<M>[] {
    const passed: Change<M>[] = [];
    for (const change of changes) {
      const isHeld = this.#record(change, now);
      if (!isHeld) passed.push(change);
    }
    for (const { member, isLateLeave } of passed) if (isLateLeave) this.#reportLateLeave(member);
    for (const [occupant, until] of this.#held) {
      const { name, member } = occupant;
      const isShared = this.#occupants.get(this.#endpointOf(member))!.size > 1;
      if (isShared && now < until) continue;
      this.#held.delete(occupant);
      passed.push({ kind: "member-join", name, member });
      if (occupant.hasUpdate) passed.push({ kind: "member-update", name, member });
      occupant.hasUpdate = false;
    }
    return passed;
  }

  /** Enters a member at its endpoint, and holds no join for it. */
  occupy(name: string, member: M): Occupant<M> {
    const endpoint = this.#endpointOf(member);
    const occupant = { name, member, hasUpdate: false };
    this.#occupants.set(endpoint, (this.#occupants.get(endpoint) ?? new Map()).set(name, occupant));
    return occupant;
  }

  /** Returns whether the change is held back. */
  #record({ kind, name, member, isLateLeave }: Change<M>, now: number): boolean {
    if (kind === "member-join") {
      this.#hold(this.occupy(name, member), now);
      return true;
    }
    const endpoint = this.#endpointOf(member);
    const occupants = this.#occupants.get(endpoint) ?? new Map<string, Occupant<M>>();
    const occupant = occupants.get(name);
    if (kind === "member-update" && occupant) {
      occupant.member = member;
      occupant.hasUpdate = this.#held.has(occupant);
      return occupant.hasUpdate;
    }
    if (isDeparture(kind) && !isLateLeave) {
      if (occupant) this.#held.delete(occupant);
      occupants.delete(name);
      if (occupants.size === 0) this.#occupants.delete(endpoint);
      for (const other of occupants.values()) this.#hold(other, now);
    }
    return false;
  }

  /** A replacement whose join is still held is not affected, because that join follows the leave. */
  #reportLateLeave(departed: M): void {
    for (const occupant of this.#occupants.get(this.#endpointOf(departed))?.values() ?? []) {
      if (!this.#held.has(occupant)) this.#onLateLeave?.(departed, occupant.member);
    }
  }

  #hold(occupant: Occupant<M>, now: number): void {
    if (!this.#held.has(occupant)) this.#held.set(occupant, now + maxHoldMs);
  }
}
