/**
 * Matches members against the patterns of `members-filtered`. As in Serf, each pattern becomes `^` + pattern + `$` without a
 * group: `left|failed` means "begins with left, or ends with failed". Write `(left|failed)` to match either word.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Member } from "@hearsay/node/api/api";
import { Pattern } from "@hearsay/serf";
import { tagOf, wireTags } from "../../wire-tags.ts";
import { RefusedRequest } from "../messages/errors.ts";
import type { FilterBody } from "../messages/messages.ts";

/** Longest time of work before other tasks get a turn, and before the request is refused: ms. */
const SLICE_MS = 10;
const LIMIT_MS = 2000;
/** Tag patterns in one request. No member can have more tags: they have 512 bytes in all. */
const MAX_TAGS = 256;
/** Length of a refused pattern in the log: UTF-16 units. */
const SHOWN_LENGTH = 256;

/** Throws RefusedRequest for an invalid pattern, and when the patterns take too long for this number of members. */
export async function filterMembers(members: readonly Member[], filter: FilterBody): Promise<readonly Member[]> {
  const work = new Slices();
  const name = filter.name === "" ? undefined : anchored(filter.name);
  const status = filter.status === "" ? undefined : anchored(filter.status);
  const patterns = Object.entries(filter.tags);
  if (patterns.length > MAX_TAGS) throw new RefusedRequest(`member filter exceeds the maximum of ${MAX_TAGS} tags`);
  const tags: (readonly [string, Pattern])[] = [];
  for (const [key, pattern] of patterns) {
    if (work.due) await work.pause();
    tags.push([key, anchored(pattern)]);
  }
  const kept: Member[] = [];
  for (const member of members) {
    if (work.due) await work.pause();
    if (name?.test(member.name) === false || status?.test(member.status) === false) continue;
    // A missing tag counts as empty.
    if (tags.every(([key, pattern]) => pattern.test(tagOf(wireTags(member), key)))) kept.push(member);
  }
  return kept;
}

class Slices {
  #worked = 0;
  #began = performance.now();

  get due(): boolean {
    return performance.now() - this.#began > SLICE_MS;
  }
  async pause(): Promise<void> {
    this.#worked += performance.now() - this.#began;
    if (this.#worked > LIMIT_MS) throw new RefusedRequest("member filter took too long to evaluate");
    await nextTurn();
    this.#began = performance.now();
  }
}

function anchored(pattern: string): Pattern {
  const compiled = Pattern.compile(`^${pattern}$`);
  if (compiled === undefined)
    throw new RefusedRequest(`member filter contains an invalid pattern: ${pattern.slice(0, SHOWN_LENGTH)}`);
  return compiled;
}
