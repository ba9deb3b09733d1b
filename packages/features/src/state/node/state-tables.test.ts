import { expect, test } from "vitest";
import type { StateExtensionEvent } from "../protocol/extension.ts";
import { StateMeasures } from "./state-tables.ts";

test.each([
  ["of another member", {}, [200]],
  ["whose clock is ahead", { stamp: { ms: 5500 } }, [0]],
  ["of this node", { isLocal: true }, []],
  ["from before the start", { stamp: { ms: 999 } }, []],
  ["that deletes the key", { after: null }, []],
])("the delay of a write %s", (_, changes, expected) => {
  let now = 1000;
  const counts = new StateMeasures(() => now);
  now = 5000;
  const change = { type: "shared-change", stamp: { ms: 4800 }, after: new Uint8Array(1), isLocal: false, ...changes };
  counts.onEvent(change as unknown as StateExtensionEvent);
  const { sumMs, counts: buckets } = counts.measures().writeDelay;
  expect(Array.from(buckets).reduce((sum, count) => sum + count, 0)).toBe(expected.length);
  expect(sumMs).toBe(expected[0] ?? 0);
});
