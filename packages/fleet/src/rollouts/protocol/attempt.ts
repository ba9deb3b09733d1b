/**
 * What a member remembers about the version that it applies. `apply` may end the process, and the next process knows nothing. If it
 * finds another version than the wanted one, the attempt has failed: it waits before the next one, and counts as unhealthy. Otherwise
 * an image that cannot start, or that calls itself by another version, would be installed again and again.
 *
 * Members with a state file keep this on their disk. For the others, the shared map has one key for each member. It has space for a limited
 * number of keys, so only the first members of a roll-out have one; the canaries are among them.
 */

import { fieldsOf, isCount } from "./json-fields.ts";
import { isVersion, type Plan } from "./plan.ts";
import { shareOf } from "./share.ts";

export interface Attempt {
  /** The version that was applied last. */
  readonly version: string;
  /** The version to which the member goes back from the roll-out. */
  readonly before: string;
  /** Attempts to apply it since the last success. */
  readonly failures: number;
}

export const maxRemembered = 256;
/** Keys of attempts in one roll-out. Members that join later write them, too, and their keys stay when they have gone. */
export const maxAttemptKeys = 2 * maxRemembered;

/** Whether the member is one of those whose attempts in this roll-out are in the shared map. */
export function remembersAttempts(plan: Plan, self: string, participants: number): boolean {
  return shareOf(plan.id, self) * participants < maxRemembered;
}

/** Reads a shared key, which any member can write. Undefined: it is invalid. */
export function readAttempt(value: unknown): Attempt | undefined {
  const { version, before, failures } = fieldsOf<Attempt>(value);
  return isVersion(version) && isVersion(before) && isCount(failures) ? { version, before, failures } : undefined;
}
