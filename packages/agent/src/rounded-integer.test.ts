import fc from "fast-check";
import { expect, test } from "vitest";
import { roundedInteger } from "./rounded-integer.ts";

test.each([
  ['{"id":1234567890123456789}', "1234567890123456789 would become 1234567890123456800"],
  ['["a\\\\",[-9007199254740993]]', "-9007199254740993 would become -9007199254740992"],
  // 2^60 is a double, but comes back with other digits.
  ["1152921504606846976", "1152921504606846976 would become 1152921504606847000"],
  ["9".repeat(400), `${"9".repeat(40)}… would become Infinity`],
  ["[-1e999]", "-1e999 would become -Infinity"],
])("%s is refused", (json, words) => {
  expect(roundedInteger(json)).toBe(`the integer ${words}; send it as a string`);
});

test.each([
  "[9007199254740992,-9007199254740991,-0]",
  '{"1234567890123456789":"\\"1234567890123456789"}',
  "[0.1234567890123456789,1234567890123456789.0,1234567890123456789e2,1E-1234567890123456789]",
])("%s passes", (json) => {
  expect(roundedInteger(json)).toBeUndefined();
});

test("a string of 1 MiB of escapes is skipped", () => {
  expect(roundedInteger(`["${'\\"'.repeat(512 * 1024)}",9007199254740993]`)).toContain("9007199254740993");
});

test("an integer passes exactly if it comes back unchanged", () => {
  fc.assert(
    fc.property(fc.bigInt(-(2n ** 70n), 2n ** 70n), fc.string(), (integer, name) => {
      const json = `{${JSON.stringify(name)}:${integer}}`;
      expect(roundedInteger(json) === undefined).toBe(JSON.stringify(JSON.parse(json)) === json);
    }),
  );
});

test("everything that a JavaScript client sends passes", () => {
  const values = fc.oneof(fc.jsonValue(), fc.double({ min: 2 ** 53, max: 1e22 }));
  fc.assert(fc.property(values, (value) => roundedInteger(JSON.stringify(value)) === undefined));
});
