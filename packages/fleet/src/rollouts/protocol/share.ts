/**
 * Position of each member in a staged roll-out: a number from 0 to 1 that every node computes alike. A stage of 10 % contains the
 * members below 0.1, so each stage contains all earlier ones.
 */
import { finish, hashText } from "@hearsay/mesh/peers/hash";

/** Another roll-out has other canaries: its id is part of the hash. */
export function shareOf(rolloutId: string, member: string): number {
  return finish(hashText(`${rolloutId}\0${member}`)) / 2 ** 32;
}
