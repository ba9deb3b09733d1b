import { expect, test } from "vitest";
import { exposureWarning } from "./rpc-exposure.ts";

test.each([
  ["127.0.0.1", undefined, false],
  ["127.40.1.2", undefined, false],
  ["::1", undefined, false],
  ["::ffff:127.0.0.1", undefined, false],
  ["0.0.0.0", undefined, true],
  ["::", undefined, true],
  ["10.0.0.1", undefined, true],
  ["fe80::1", undefined, true],
  ["::ffff:10.0.0.1", undefined, true],
  ["10.0.0.1", "", true],
  ["10.0.0.1", "sesame", false],
])("%s with token %j: %s", (address, token, isExposed) => {
  const warning = exposureWarning({ address, port: 7373 }, token);
  expect(warning !== undefined).toBe(isExposed);
  if (isExposed) expect(warning).toMatch(/:7373 .*token.*-rpc-auth/);
});
