/**
 * The marks that say which parts of a JSON text are forms of another kind of value. They follow the text as white space, which
 * every JSON parser skips. A reader that knows no marks therefore gets the JSON forms.
 *
 * Writer and reader visit the parts in the same order, each array or object before its content. A mark sets the kind for the name
 * of its part; all items of arrays share one name. That kind holds for each later part of that name that fits it, so a column of
 * dates costs one mark, whatever the number of rows.
 *
 * A mark is the number `parts since the previous mark * CODES + code of the kind`. Its digits have base 3, and a tab ends it.
 */

import { type Kind, kinds, kindsByCode } from "./kinds.ts";

const CODES = 27;
const DIGITS = " \n\r";
const END = "\t";

/** The name of a property, or the index of an item. */
export type Key = string | number;

const nameOf = (key: Key) => (typeof key === "number" ? "" : key);

function expectedKind(byName: ReadonlyMap<string, Kind>, key: Key, form: unknown): Kind {
  const kind = byName.get(nameOf(key));
  return kind?.fits(form) ? kind : kinds.json;
}

export class MarkWriter {
  text = "";
  /** Undefined before the first mark, which spares plain JSON the look-ups. */
  #byName: Map<string, Kind> | undefined;
  #parts = 0;

  /** Called for each part. */
  add(key: Key, form: unknown, kind: Kind): void {
    this.#parts++;
    if (kind !== (this.#byName ? expectedKind(this.#byName, key, form) : kinds.json)) this.#mark(key, kind);
  }

  #mark(key: Key, kind: Kind): void {
    this.#byName = (this.#byName ?? new Map()).set(nameOf(key), kind);
    for (const digit of ((this.#parts - 1) * CODES + kind.code).toString(3)) this.text += DIGITS[Number(digit)];
    this.text += END;
    this.#parts = 0;
  }
}

export function hasMarks(text: string): boolean {
  return text[text.length - 1] === END;
}

export class MarkReader {
  readonly #text: string;
  readonly #byName = new Map<string, Kind>();
  #at: number;
  /** The kind of the next mark, and the number of parts before it. */
  #kind: Kind | undefined;
  #parts = 0;

  /** @param text valid JSON with marks */
  constructor(text: string) {
    this.#text = text;
    this.#at = text.trimEnd().length;
    this.#readMark();
  }

  /** Called for each part. */
  kindOf(key: Key, form: unknown): Kind {
    if (this.#kind && this.#parts-- === 0) {
      if (!this.#kind.fits(form)) throw new TypeError("a mark does not fit its part");
      this.#byName.set(nameOf(key), this.#kind);
      this.#readMark();
    }
    return expectedKind(this.#byName, key, form);
  }

  /** Called after the last part. */
  end(): void {
    if (this.#kind) throw new RangeError("a mark has no part");
  }

  #readMark(): void {
    this.#kind = undefined;
    if (this.#at === this.#text.length) return;
    let mark = 0;
    while (this.#text[this.#at] !== END) mark = mark * 3 + DIGITS.indexOf(this.#text[this.#at++]!);
    this.#at++;
    this.#parts = Math.floor(mark / CODES);
    this.#kind = kindsByCode[mark % CODES];
    if (!this.#kind) throw new RangeError("a mark has an unknown kind");
  }
}
