/** Text helpers for the messages and reports of the library, the simulator and the command line. */

/**
 * Levenshtein distance: the number of letters to add, remove or replace to turn one word into the other.
 * @param swaps two swapped neighbours count as one edit
 */
export function editDistance(a: string, b: string, swaps = false): number {
  let before: number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const swapped = swaps && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swap = swapped ? before[j - 2]! + 1 : Number.POSITIVE_INFINITY;
      next.push(Math.min(next[j - 1]! + 1, row[j]! + 1, row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1), swap));
    }
    before = row;
    row = next;
  }
  return row[b.length]!;
}

/**
 * Breaks a text at spaces into lines of at most `width` characters, indent included. A longer word has a line of its own.
 * @param hanging additional spaces before each line but the first
 */
export function wrap(text: string, width: number, indent = "", hanging = 0): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last === undefined) lines.push(indent + word);
    else if (last.length + 1 + word.length <= width) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(indent + " ".repeat(hanging) + word);
  }
  return lines;
}
