import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  addressText,
  ageText,
  bytesText,
  clipped,
  differing,
  inOwnZone,
  millisecondsText,
  plural,
  short,
  timeText,
} from "./text.ts";

const [second, minute, hour, day] = [1000, 60_000, 3_600_000, 86_400_000] as const;
test.each<[string, (value: number) => string, ...(readonly [number, string])[]]>([
  ["ages", ageText, [-5 * second, "0 s"], [99 * second, "99 s"], [100 * second, "2 min"], [99 * minute, "99 min"]],
  ["long ages", ageText, [100 * minute, "2 h"], [47 * hour, "47 h"], [48 * hour, "2 days"], [2000 * day, "2,000 days"]],
  ["short times", millisecondsText, [0.416, "0.42 ms"], [1, "1.0 ms"], [9.94, "9.9 ms"], [18.4, "18 ms"]],
  ["times", millisecondsText, [999, "999 ms"], [1000, "1.0 s"], [1250, "1.3 s"]],
  ["bytes", bytesText, [312.4, "312 B"], [1000, "1.0 kB"], [4200, "4.2 kB"], [1e6, "1.0 MB"], [1.34e6, "1.3 MB"]],
  ["counts", (count) => plural(count, "member"), [0, "0 members"], [1, "1 member"], [1200, "1,200 members"]],
])("%s", (_, text, ...expected) => {
  expect(expected.map(([value]) => text(value))).toEqual(expected.map(([, words]) => words));
});

test("addresses have the form that commands accept", () => {
  expect(addressText({ address: "10.0.0.1", port: 7946 })).toBe("10.0.0.1:7946");
  expect(addressText({ address: "fd00::1", port: 7946 })).toBe("[fd00::1]:7946");
});

test("a long name loses its middle, and no half of a character", () => {
  expect(short("web-1")).toBe("web-1");
  expect(short("ip-10-0-3-17.eu-west-1.compute.internal")).toBe("ip-10-0-3-17.eu-…ompute.internal");
  expect(short("😀".repeat(9), 4)).toBe("😀😀…😀");
});

beforeEach(() => void vi.useFakeTimers({ now: new Date(2026, 2, 2, 12) }));
afterEach(() => vi.useRealTimers());

test("times of other days have their date", () => {
  expect(timeText(new Date(2026, 2, 2, 9, 5, 7))).toBe("09:05:07");
  expect(timeText(new Date(2026, 2, 1, 13, 0, 0))).toBe("1 Mar 13:00:00");
  expect(timeText(new Date(2025, 2, 2, 13, 0, 0))).toBe("2 Mar 13:00:00");
  expect(timeText(new Date("soon"))).toBe("unknown");
});

test.each(["😀", "👩‍👩‍👧", "🇩🇪", "e\u0301"])("no shortening cuts %s apart", (character) => {
  for (const start of ["", "a", "ab"]) {
    const text = start + character.repeat(300);
    for (const shown of [clipped(text), short(text), differing(`${text}a${text}`, `${text}b${text}`)[0]])
      expect(shown.replaceAll(character, "")).toMatch(/^[ab]*…[ab…]*$/);
  }
});

test("spaces around a name are visible", () => {
  expect(short("  a b ")).toBe("␣␣a b␣");
});

test("a comparison of long values shows each difference", () => {
  const same = "x".repeat(250);
  const context = "x".repeat(40);
  expect(differing(`${same}1`, `${same}22`)).toEqual([`…${context}1`, `…${context}22`]);
  expect(differing(`1${same}1${same}`, `2${same}2${same}`)).toEqual([1, 2].map((n) => `${n}${same}${n}${context}…`));
  expect(differing(same, `${same}x`)).toEqual([`…${context}`, `…${context}x`]);
});

test.each(["16:36:59.120", "2020-01-02 22:21:59.120"])("the agent's time %s is shown in the browser's zone", (time) => {
  const instants = ["2020-01-02T16:36:59.120Z", "2020-01-02T16:37:59.120Z"];
  expect(inOwnZone(`failed at ${time}, dead at 10:00:00.000`, instants)).toBe(
    `failed at ${timeText(new Date(instants[0]!))}.120, dead at 10:00:00.000 (the agent’s time)`,
  );
});
