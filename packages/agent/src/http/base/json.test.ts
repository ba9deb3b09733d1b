/** Payloads in JSON, as clients write them and as the agent returns them. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { payloadBytes, payloadJson } from "./json.ts";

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
