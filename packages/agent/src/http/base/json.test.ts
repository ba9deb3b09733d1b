/** Bytes and values in JSON, as clients write them and as the agent returns them. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { payloadBytes, payloadJson, stateValue, valueJson } from "./json.ts";

const overJson = <T>(value: T): T => JSON.parse(JSON.stringify(value));

test("each payload is returned unchanged, as text if it is UTF-8", () => {
  const characters = fc.array(fc.constantFrom("a", "\0", "\ufeff", "é", "😀"));
  const text = characters.map((all) => new TextEncoder().encode(all.join("")));
  fc.assert(
    fc.property(fc.oneof(fc.uint8Array(), text), (bytes) => {
      expect([...payloadBytes(overJson(payloadJson(bytes)))]).toEqual([...bytes]);
    }),
  );
  expect(payloadJson(new TextEncoder().encode("\ufeffé"))).toEqual({ payload: "\ufeffé" });
  expect(payloadJson(Uint8Array.of(255, 0))).toEqual({ payloadBase64: "/wA=" });
});

test("values are JSON or bytes, and exactly one of them", () => {
  for (const value of [null, false, 0, "", [1, { a: null }], Uint8Array.of(0, 255)]) {
    expect(stateValue(overJson(valueJson(value)))).toEqual(value);
  }
  expect(() => stateValue({})).toThrow("value and valueBase64: give one of them");
  expect(() => stateValue({ value: null, valueBase64: "" })).toThrow("give one of them");
});
