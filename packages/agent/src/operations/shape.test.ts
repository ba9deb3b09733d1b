/** Shapes read and write the forms of both protocols. */
import { Reader, Writer } from "@hearsay/wire";
import { expect, test } from "vitest";
import * as s from "./shape.ts";
import { sentValue, value } from "./values.ts";

const overRpc = <R, W>(shape: s.Shape<R, W>, given: W) =>
  shape.read(new Reader(new Writer({ dialect: "new" }).value(shape.write(given)).finish()));

test("values are JSON or bytes, and exactly one of them", () => {
  for (const one of [null, false, 0, "", [1, { a: null }], Uint8Array.of(0, 255), new Uint8Array(0)]) {
    expect(value.http.join(JSON.parse(JSON.stringify(value.http.split(one))))).toEqual(one);
    expect(overRpc(s.struct({ value: sentValue }), { value: one })).toEqual({ value: one });
  }
  expect(() => value.http.join({})).toThrow("specify either value or valueBase64");
  expect(() => value.http.join({ value: null, valueBase64: "" })).toThrow("specify either value or valueBase64");
});

test("missing fields", () => {
  const shape = s.struct({
    left: s.optional(s.text()),
    empty: s.optional(s.text(), ""),
    zero: s.optional(s.time(), 0),
    nil: s.optional(s.whole(), null),
    count: s.withDefault(s.whole(), 7),
  });
  expect(shape.write({})).toStrictEqual({ Empty: "", Zero: 0, Nil: null, Count: 7 });
  expect(overRpc(shape, {})).toStrictEqual({ count: 7 });
  const whole = { left: "", empty: "a", zero: new Date(5), nil: 0, count: 0 };
  expect(overRpc(shape, whole)).toStrictEqual(whole);
});

test("a client gets only the fields of its protocol", () => {
  const shape = s.struct({ size: s.decimal(), path: { ...s.text(), only: "rpc" } });
  const given = { size: 2n ** 70n, path: "/var/a", secret: "b" };
  expect(shape.json(given)).toEqual({ size: "1180591620717411303424" });
  expect(shape.write(given)).toEqual({ Size: "1180591620717411303424", Path: "/var/a" });
});

test("a list that announces more items than it has fails at once", () => {
  const reader = new Reader(Uint8Array.of(0xdd, 0x7f, 0xff, 0xff, 0xff));
  expect([s.list(s.struct({ value })).read(reader), reader.failure]).toEqual([[], "msgpack-truncated"]);
});
