import { afterEach, expect, test, vi } from "vitest";
import { memberRecord } from "../../../test/members.ts";
import { filterMembers } from "./member-filter.ts";

afterEach(() => vi.useRealTimers());

test("a filter has patterns for up to 256 tags; a missing tag counts as empty", async () => {
  const filter = (count: number, pattern: string) => ({
    name: "",
    status: "",
    tags: Object.fromEntries(Array.from({ length: count }, (_, i) => [`t${i}`, pattern])),
  });
  const members = [memberRecord("a"), memberRecord("b", { tags: { t0: "x" } })];
  expect((await filterMembers(members, filter(256, ""))).map(({ name }) => name)).toEqual(["a"]);
  await expect(filterMembers(members, filter(257, ""))).rejects.toThrow(
    "member filter exceeds the maximum of 256 tags",
  );
});

test("patterns for many members let other tasks run every 10 ms, and are refused after 2 s", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  // Each member takes a millisecond.
  const get = () => {
    vi.advanceTimersByTime(1);
    return "a";
  };
  const members = Array.from({ length: 2500 }, () => Object.defineProperty(memberRecord("a"), "name", { get }));
  let turns = 0;
  let isDone = false;
  const count = () => {
    turns++;
    if (!isDone) setImmediate(count);
  };
  count();
  const filter = { name: "a", status: "", tags: {} };
  expect(await filterMembers(members.slice(0, 1100), filter)).toHaveLength(1100);
  isDone = true;
  expect(turns).toBeGreaterThanOrEqual(100);
  await expect(filterMembers(members, filter)).rejects.toThrow("member filter took too long to evaluate");
});
