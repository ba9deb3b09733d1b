/** Which found addresses are joined, and when. */
import type { Logger } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { FoundAddresses } from "./found-addresses.ts";

let calls: (readonly string[])[];
/** Results of the next joins: the addresses that failed, or an error. Default: none failed. */
let results: (readonly string[] | Error)[];
let warnings: string[];
let found: FoundAddresses;
beforeEach(() => {
  vi.useFakeTimers();
  [calls, results, warnings] = [[], [], []];
  found = new FoundAddresses({
    onFound: async (addresses) => {
      calls.push(addresses);
      const result = results.shift() ?? [];
      if (result instanceof Error) throw result;
      return result;
    },
    log: { warn: (_: object, message: string) => void warnings.push(message) } as Logger,
    now: () => performance.now(),
  });
});
afterEach(() => vi.useRealTimers());

const names = (count: number, start = 0) => Array.from({ length: count }, (_, i) => `a${start + i}`);
const find = (...addresses: readonly string[]) => {
  for (const address of addresses) found.heard(address);
};
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

test("64 addresses are joined at once, fewer when no other address is found for 100 ms", async () => {
  find(...names(65));
  await pass(0);
  expect(calls).toEqual([names(64)]);
  await pass(99);
  expect(calls).toHaveLength(1);
  await pass(1);
  expect(calls).toEqual([names(64), ["a64"]]);
});

test("a failed join is repeated if the address is found again 20 s later, a successful one is not", async () => {
  results = [["a0"]];
  find("a0", "a1");
  await pass(100);
  await pass(19_999);
  find("a0", "a1");
  await pass(100);
  expect(calls).toEqual([["a0", "a1"]]);
  find("a0", "a1");
  await pass(100);
  expect(calls).toEqual([["a0", "a1"], ["a0"]]);
});

test("an address that is silent for more than 5 minutes is forgotten", async () => {
  find("a0");
  await pass(100);
  const returnAfter = async (ms: number) => {
    await pass(ms);
    found.tidy();
    find("a0");
    await pass(100);
    return calls.length;
  };
  expect([await returnAfter(299_900), await returnAfter(299_901)]).toEqual([1, 2]);
});

test("1,024 addresses are known; further ones are ignored until others have been silent for 5 minutes", async () => {
  find(...names(1025));
  await pass(1000);
  expect(calls.flat()).toEqual(names(1024));
  await pass(300_000);
  find("late");
  await pass(100);
  expect(calls.flat().at(-1)).toBe("late");
});

test("an error of the join is logged, but not after the end, which leaves no timer", async () => {
  results = [new Error("refused"), new Error("refused again")];
  find("a0");
  await pass(100);
  expect(warnings).toEqual(["joining a0 failed: Error: refused"]);
  await pass(20_000);
  find("a0");
  vi.advanceTimersByTime(100);
  found.close();
  await pass(0);
  expect([calls.length, warnings.length]).toEqual([2, 1]);
  find("a1");
  expect(vi.getTimerCount()).toBe(0);
});
