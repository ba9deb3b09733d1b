/** The parts of health reasons that name lost members, and the call that removes them. */

import { show } from "../api/errors.ts";

/** Most members that a health reason names. More names would make its message, and the command in it, too long to read. */
const MAX_NAMED = 32;

const firstOf = (lost: readonly string[]) => lost.toSorted().slice(0, MAX_NAMED);

export function describeLost(lost: readonly string[]): string {
  const names = firstOf(lost).map((name) => show(name));
  return names.join(", ") + (lost.length > MAX_NAMED ? ", …" : "");
}

/** @param isLocal see `NodeSettings.isForceLeaveLocal`. Such a pool also refuses the shell. */
export function forceLeaveRemedy(lost: readonly string[], isLocal: boolean): string {
  // A single quote in a name would end the argument of a POSIX shell.
  const list = JSON.stringify(firstOf(lost)).replaceAll("'", "\\u0027");
  const call = `Promise.all(${list}.map((name) => node.forceLeave(name)))`;
  if (!isLocal) return `run: npx hearsay shell -e '${call}'`;
  return `call this from your program on each live member: ${call}; alternatively, once two seeds are alive, restart all live members one at a time`;
}
