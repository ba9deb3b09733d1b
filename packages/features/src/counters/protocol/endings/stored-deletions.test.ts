import { FixedWriter } from "@hearsay/wire";
import { expect, test } from "vitest";
import { largestTime } from "../table/counter-names.ts";
import { decodeDeletion } from "./stored-deletions.ts";

const encodeDeletion = (ms: number) => new FixedWriter().f64(ms).finish();

test("an impossible time of a deletion counts as none", () => {
  const valid = encodeDeletion(1234);
  expect([decodeDeletion(valid), decodeDeletion(encodeDeletion(largestTime))]).toEqual([1234, largestTime]);
  const wrong = [
    undefined,
    valid.subarray(1),
    Uint8Array.of(...valid, 0),
    ...[-1, Number.NaN, largestTime + 1].map(encodeDeletion),
  ];
  expect(wrong.map(decodeDeletion)).toEqual(wrong.map(() => 0));
});
