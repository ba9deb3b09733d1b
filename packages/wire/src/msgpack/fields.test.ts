import { describe, expect, it } from "vitest";
import * as field from "./fields.ts";
import { Reader } from "./msgpack-reader.ts";
import { type MsgpackInput, Writer } from "./msgpack-writer.ts";

const encode = (value: MsgpackInput) => new Writer().value(value).finish();

/** Encodes a map that may repeat keys. */
function encodePairs(...pairs: [string, MsgpackInput][]): Uint8Array {
  const writer = new Writer().map(pairs.length);
  for (const [key, value] of pairs) writer.text(key).value(value);
  return writer.finish();
}

function failureOf(read: field.Field<unknown>, bytes: Uint8Array) {
  const reader = new Reader(bytes);
  read(reader);
  return reader.failure;
}

describe("a field table", () => {
  const table = field.struct({
    id: { name: "ID", read: field.u8 },
    node: field.text,
    live: { read: field.bool, missing: true },
    names: field.list(field.text),
  });
  const whole = { id: 7, node: "a", live: false, names: ["b"] };

  it("reads a map in any order and an array, and skips extra fields", () => {
    const map = encodePairs(["Names", ["b"]], ["ID", 7], ["Id", { x: [1] }], ["Live", false], ["Node", "a"]);
    expect(field.decode(table, map)).toEqual(whole);
    expect(field.decode(table, encode([7, "a", false, ["b"], "extra"]))).toEqual(whole);
  });

  it("gives a missing field its zero value, or the value of its row", () => {
    for (const empty of [{}, [], null])
      expect(field.decode(table, encode(empty))).toEqual({ id: 0, node: "", live: true, names: [] });
    expect(field.decode(table, encode({ Live: null }))?.live).toBe(false);
  });

  it("shares no value of a missing field between messages", () => {
    field.decode(table, encode({}))?.names.push("a");
    expect(field.decode(table, encode({}))?.names).toEqual([]);
  });

  it("refuses a message that lacks a field whose zero value is invalid", () => {
    const isName = (text: string) => text !== "";
    const named = field.only("Name", field.checked(field.text, isName));
    expect(field.decode(named, encode({ Name: "a" }))).toBe("a");
    expect(failureOf(named, encode({}))).toBe("field-range");
  });

  it("takes the last value of a repeated key, unless the row merges the values", () => {
    const repeated = encodePairs(["A", [1]], ["A", [2]], ["A", null]);
    const numbers = field.list(field.u8);
    expect(field.decode(field.only("A", numbers), repeated)).toEqual([]);
    expect(field.decode(field.only("A", field.appended(numbers)), repeated)).toEqual([1, 2]);
    expect(field.decode(field.only("A", field.lastNotNull(field.nullable(numbers))), repeated)).toEqual([2]);
  });

  it("refuses a mistyped field, also if a later value replaces it", () => {
    expect(failureOf(table, encode({ Node: 1 }))).toBe("msgpack-invalid");
    expect(failureOf(table, encode({ ID: 256 }))).toBe("field-range");
    expect(failureOf(table, encodePairs(["ID", "x"], ["ID", 1]))).toBe("msgpack-invalid");
    expect(failureOf(table, encode("text"))).toBe("msgpack-invalid");
  });

  it("refuses each truncation of a message", () => {
    const bytes = encode({ ID: 200, Node: "web-1", Names: ["a", "b"] });
    for (let length = 0; length < bytes.length; length++) {
      expect(failureOf(table, bytes.subarray(0, length))).toBe("msgpack-truncated");
      expect(field.decode(table, bytes.subarray(0, length))).toBeUndefined();
    }
  });
});

describe("lists and maps", () => {
  it("are refused above their limit", () => {
    expect(field.decode(field.list(field.u8, 2), encode([1, 2]))).toEqual([1, 2]);
    expect(failureOf(field.list(field.u8, 2), encode([1, 2, 3]))).toBe("field-range");
    expect(failureOf(field.map(field.text, field.u8, 1), encode({ a: 1, b: 2 }))).toBe("field-range");
  });

  it("check the items that `firstOf` drops", () => {
    expect(field.decode(field.firstOf(field.u8, 2), encode([1, 2, 3]))).toEqual([1, 2]);
    expect(failureOf(field.firstOf(field.u8, 2), encode([1, 2, "x"]))).toBe("msgpack-invalid");
  });

  it("keep `__proto__` as an ordinary key", () => {
    const map = field.decode(field.map(field.text, field.u8), encodePairs(["__proto__", 1]));
    expect(Object.entries(map!)).toEqual([["__proto__", 1]]);
  });
});

it("refuses an index beyond the values of `oneOf`", () => {
  const color = field.oneOf(["red", "green"]);
  expect(field.decode(color, encode(1))).toBe("green");
  expect(failureOf(color, encode(2))).toBe("field-range");
});
