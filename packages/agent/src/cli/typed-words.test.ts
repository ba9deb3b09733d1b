/** Words of the command line that are not UTF-8: payloads arrive as typed, all else is refused. */
import { isUtf8 } from "node:buffer";
import fc from "fast-check";
import { expect, test } from "vitest";
import { needsUnix } from "../../../../tests/needs.ts";
import { AGENT_SPEC, COMMAND_SPECS } from "../../test/composed.ts";
import { exactWords, isText, refuseBytes, wordBytes } from "./typed-words.ts";

const EVENT = COMMAND_SPECS.find(({ name }) => name === "event")!;

/** As Node.js gives them, and as Linux does. */
const typed = (...words: readonly Buffer[]) => {
  const zero = Buffer.alloc(1);
  const all = [Buffer.from("node"), Buffer.from("hearsay"), ...words];
  const line = Buffer.concat(all.flatMap((word) => [word, zero]));
  return exactWords(
    words.map((word) => word.toString()),
    line,
  );
};

test("bytes survive", needsUnix("arguments as bytes"), () => {
  const payloads = [
    Buffer.from("café"),
    Buffer.from("café", "latin1"),
    Buffer.from([0xff, 0xfe, 0x41, 0xf0, 0x9f, 0x98]),
    Buffer.from("\ufffd really \ud83d\ude00"),
    Buffer.from("\ufeffmark \xe9", "utf8"),
    Buffer.alloc(0),
  ];
  const words = typed(Buffer.from("deploy"), ...payloads);
  expect(words[0]).toBe("deploy");
  expect(words.slice(1).map((word) => Buffer.from(wordBytes(word)))).toEqual(payloads);
  expect(words.map(isText)).toEqual([true, true, false, false, true, true, true]);
});

test("characters of each length between wrong bytes", needsUnix("arguments as bytes"), () => {
  const word = Buffer.concat(["é", "€", "😀", "a"].flatMap((letter) => [Buffer.from(letter), Buffer.of(0xe9)]));
  const [exact] = typed(word);
  expect(exact).toBe("é\udce9€\udce9😀\udce9a\udce9");
  expect(Buffer.from(wordBytes(exact!))).toEqual(word);
  // The last word may lack its zero byte.
  expect(exactWords(["caf\ufffd"], Buffer.from("node\0caf\xe9", "latin1"))).toEqual(["caf\udce9"]);
});

test("where the bytes are not known, doubtful words are refused", needsUnix("arguments as bytes"), () => {
  expect(() => exactWords(["caf\ufffd"], Buffer.from("node\0another\0"))).toThrow("is not valid UTF-8");
  expect(exactWords(["café"], Buffer.alloc(0))).toEqual(["café"]);
});

test("only a payload may be any bytes", needsUnix("arguments as bytes"), () => {
  const words = typed(Buffer.from("deploy"), Buffer.from([0x63, 0xe9]));
  expect(() => refuseBytes(EVENT, words, words)).not.toThrow();
  expect(() => refuseBytes(EVENT, words, [...words].reverse())).toThrow('"c\\xe9" is not valid UTF-8');
  expect(() => refuseBytes(AGENT_SPEC, words, [])).toThrow('"c\\xe9" is not valid UTF-8');
});

test("any mix of Unicode and invalid bytes arrives as typed", needsUnix("arguments as bytes"), () => {
  const text = fc.string({ unit: "binary" }).map((letters) => Buffer.from(letters.replaceAll("\0", "")));
  const property = fc.property(fc.array(fc.oneof(text, fc.uint8Array({ min: 1 })), { maxLength: 4 }), (parts) => {
    const bytes = Buffer.concat(parts);
    const words = typed(bytes);
    expect(Buffer.from(wordBytes(words[0]!))).toEqual(bytes);
    const asName = expect(() => refuseBytes(AGENT_SPEC, words, []));
    if (isUtf8(bytes)) asName.not.toThrow();
    else asName.toThrow("is not valid UTF-8");
  });
  fc.assert(property, { numRuns: 200 });
});

test("a refusal escapes only the invalid bytes", () => {
  expect(() => refuseBytes(AGENT_SPEC, ["📦\udce9\udcff"], [])).toThrow('"📦\\xe9\\xff" is not valid UTF-8');
});
