/** Immutable lists that are sorted by name. A change copies the references, and neither sorts nor reads the other entries. */

type Entry = string | { readonly name: string };

/** A splice moves the rest of the list. For more changes than this, one merge of the whole list is cheaper. */
const MAX_SPLICES = 64;

const nameOf = (entry: Entry): string => (typeof entry === "string" ? entry : entry.name);

/** The index at which a name is, or belongs. */
export function placeOf(list: readonly Entry[], name: string): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (nameOf(list[middle]!) < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function findSorted<T extends Entry>(list: readonly T[], name: string): T | undefined {
  const entry = list[placeOf(list, name)];
  return entry !== undefined && nameOf(entry) === name ? entry : undefined;
}

/** A copy of the list in which each of these names has its new entry, or none. */
export function patchSorted<T extends Entry>(list: readonly T[], entries: ReadonlyMap<string, T | undefined>): T[] {
  if (entries.size > MAX_SPLICES) {
    const kept = list.filter((entry) => !entries.has(nameOf(entry)));
    const added = [...entries.values()].filter((entry) => entry !== undefined);
    return kept.concat(added).sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  }
  const patched = list.slice();
  for (const [name, entry] of entries) {
    const place = placeOf(patched, name);
    const count = place < patched.length && nameOf(patched[place]!) === name ? 1 : 0;
    if (entry === undefined) patched.splice(place, count);
    else patched.splice(place, count, entry);
  }
  return patched;
}

/** Both lists are sorted. */
export interface Difference {
  readonly added: string[];
  readonly removed: string[];
}

export function diffSorted(before: readonly string[], after: readonly string[]): Difference {
  const added: string[] = [];
  const removed: string[] = [];
  if (before === after) return { added, removed };
  let i = 0;
  let j = 0;
  while (i < before.length && j < after.length) {
    if (before[i] === after[j]) {
      i++;
      j++;
    } else if (before[i]! < after[j]!) removed.push(before[i++]!);
    else added.push(after[j++]!);
  }
  return { added: added.concat(after.slice(j)), removed: removed.concat(before.slice(i)) };
}
