/**
 * Rendezvous hashing (highest random weight; Thaler and Ravishankar, 1998): decides which member owns a key. Nodes that know
 * the same members find the same owner, and a member that joins or goes changes the owner of its own keys only. All members,
 * and programs in other languages, must compute the same scores. The README of the ring specifies them with test vectors.
 */
// No named import of `hash`: versions of Node.js without it would fail with a syntax error instead of the message which version
// is needed.
import crypto from "node:crypto";
import { findSorted, patchSorted, placeOf } from "../members/sorted-lists.ts";
import { checkCandidateNames, checkOwnedKey, checkOwnerCount } from "../options/call-checks.ts";

/** The first 64 bits of a text's SHA-256, as two words. */
type HashWords = readonly [first: number, second: number];

function hashWords(text: string): HashWords {
  // A buffer for the digest would cost more than the hash.
  const digest = crypto.hash("sha256", text, "hex");
  return [Number.parseInt(digest.slice(0, 8), 16) | 0, Number.parseInt(digest.slice(8, 16), 16) | 0];
}

/** Cache of hashed names, because different sets of candidates have mostly the same names. Cleared when it is full. */
const knownWords = new Map<string, HashWords>();
const maxKnownWords = 65_536;

function nameWords(name: string): HashWords {
  let words = knownWords.get(name);
  if (words === undefined) {
    if (knownWords.size >= maxKnownWords) knownWords.clear();
    words = hashWords(name);
    knownWords.set(name, words);
  }
  return words;
}

/** The members from which owners are chosen. Immutable. */
export class Candidates {
  #names: readonly string[];
  /** The first words of all names, then the second words, in the order of `names`. */
  #words: Int32Array;

  /** @param names in any order */
  constructor(names: Iterable<string>) {
    this.#names = [...new Set(names)].sort();
    this.#words = new Int32Array(2 * this.#names.length);
    for (let i = 0; i < this.#names.length; i++) this.#hashName(i);
  }

  /** Sorted. */
  get names(): readonly string[] {
    return this.#names;
  }

  has(name: string): boolean {
    return findSorted(this.#names, name) !== undefined;
  }

  /** These candidates with some names more or less. Only the new names are hashed. */
  with(added: Iterable<string>, removed: Iterable<string> = []): Candidates {
    const entries = new Map<string, string | undefined>();
    for (const name of added) if (!this.has(name)) entries.set(name, name);
    for (const name of removed) if (this.has(name)) entries.set(name, undefined);
    if (entries.size === 0) return this;
    const next = new Candidates([]);
    next.#names = patchSorted(this.#names, entries);
    next.#words = new Int32Array(2 * next.#names.length);
    let from = 0;
    let to = 0;
    for (const name of [...entries.keys()].sort()) {
      const place = placeOf(this.#names, name);
      next.#copyWords(this, from, place, to);
      to += place - from;
      from = place;
      if (entries.get(name) === undefined) from++;
      else next.#hashName(to++);
    }
    next.#copyWords(this, from, this.#names.length, to);
    return next;
  }

  #hashName(index: number): void {
    const [first, second] = nameWords(this.#names[index]!);
    this.#words[index] = first;
    this.#words[this.#names.length + index] = second;
  }

  /** Copies the words of the names `start` to `end` of other candidates to the index `to`. */
  #copyWords(source: Candidates, start: number, end: number, to: number): void {
    if (start === end) return;
    const { length } = source.#names;
    this.#words.set(source.#words.subarray(start, end), to);
    this.#words.set(source.#words.subarray(length + start, length + end), this.#names.length + to);
  }

  /** Up to `count` names, by descending score for `key`. */
  rank(key: string, count: number): string[] {
    const { length } = this.names;
    if (count === 0) return [];
    const words = this.#words;
    const [first, second] = hashWords(key);
    /** Indices into `names`, highest score first. */
    const best: number[] = [];
    const isBetter = (a: number, b: number): boolean => {
      const scoreA = score(words[a]!, first);
      const scoreB = score(words[b]!, first);
      if (scoreA !== scoreB) return scoreA > scoreB;
      return score(words[length + a]!, second) > score(words[length + b]!, second);
    };
    let least = lowestScore;
    for (let i = nextScoring(words, 0, length, first, least); i < length; ) {
      let place = best.length;
      while (place > 0 && isBetter(i, best[place - 1]!)) place--;
      best.splice(place, 0, i);
      if (best.length > count) best.pop();
      if (best.length === count) least = score(words[best[count - 1]!]!, first);
      i = nextScoring(words, i + 1, length, first, least);
    }
    return best.map((i) => this.names[i]!);
  }
}

/**
 * The owners of a key among these names: the owner first, then those that own the key after the earlier ones have gone.
 * `HearsayNode.owners` uses the same hash for the members of a pool. Use this function for sets of members that tags cannot
 * describe.
 * @param count number of owners; default 1
 * @throws NodeError BAD_OPTION
 * @example
 * const [owner, replica] = rendezvous("user:42", ["cache-1", "cache-2", "cache-3"], 2);
 */
export function rendezvous(key: string, names: Iterable<string>, count = 1): string[] {
  return new Candidates(checkCandidateNames(names)).rank(checkOwnedKey(key), checkOwnerCount(count));
}

const lowestScore = -0x80000000;

/** The first index from `from` on whose score is at least `least`, or `end`. Choosing an owner spends most of its time here. */
function nextScoring(words: Int32Array, from: number, end: number, keyWord: number, least: number): number {
  for (let i = from; i < end; i++) if (score(words[i]!, keyWord) >= least) return i;
  return end;
}

/**
 * MurmurHash3's finalizer `fmix32` of the exclusive or. The highest bit is flipped, so that signed numbers have the order of
 * the unsigned ones.
 */
function score(nameWord: number, keyWord: number): number {
  let h = nameWord ^ keyWord;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16) ^ 0x80000000;
}
