import { expect, test } from "vitest";
import { instanceIdOf, instanceName, largestTime, markName, parseInstance, parseMark } from "./counter-names.ts";

const never = Number.POSITIVE_INFINITY;

test("the names of instances contain their times", () => {
  for (const [born, end] of [
    [0, never],
    [1_800_000_000_000, 1_800_000_060_000],
    [largestTime, largestTime],
  ] as const)
    expect(parseInstance(instanceName("a\0b", born, end))).toEqual({ counter: "a\0b", born, end });
  expect(parseInstance(instanceName("a", 5.7, largestTime + 9))).toEqual({ counter: "a", born: 5, end: largestTime });
  for (const counter of ["plain", `\0${"0".repeat(8)}`, "a\0short", `a\0${"0".repeat(9)}`, `a\0${"A".repeat(8)}`])
    expect(parseInstance(counter)).toEqual({ counter, born: 0, end: never });
});

test.each([never, 9000])("a mark names its instance and its generation, and has the end %d of its instance", (end) => {
  const instanceId = instanceIdOf(instanceName("x".repeat(111), 5, end));
  for (const generationId of ["ab".repeat(8), undefined]) {
    const name = markName({ id: instanceId, end }, generationId);
    expect([parseMark(name), instanceIdOf(name)]).toEqual([{ instanceId, generationId }, instanceId]);
    expect(parseInstance(name)).toEqual({ counter: "", born: 0, end });
  }
});

test("the id of an instance is a stored format", () => {
  expect(instanceIdOf("requests")).toMatchInlineSnapshot(`"49fd203b277ef28874d"`);
});
