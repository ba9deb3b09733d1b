import { expect, test } from "vitest";
import { isQuestion, MAX_IDS } from "./question.ts";

const ids = [
  ["shared", "k", 5, 0, "a"],
  ["absent", "k", 5, 0, "a"],
  ["own", "a", 7, 1],
  ["counts", "0123456789abcdef", 3],
];
const question = { to: "b", purpose: { is: "log", scope: "zone", lock: "state.lock-1" }, ids };

test("a question has ids of all kinds", () => {
  expect(isQuestion(question)).toBe(true);
});

test.each([
  { to: 1 },
  { purpose: { is: "log", scope: "moon", lock: "" } },
  { purpose: null },
  { ids: Array(MAX_IDS + 1).fill(ids[0]) },
  { ids: [["absent", "", 5, 0, "a"]] },
  { ids: [["absent", "\ud800", 5, 0, "a"]] },
  { ids: [["absent", "k", 2 ** 48, 0, "a"]] },
  { ids: [["shared", "k", 5, 65_536, "a"]] },
  { ids: [["own", "a", -1, 1]] },
  { ids: [["counts", "no id", 3]] },
  { ids: [null] },
])("a question is refused if the codecs cannot hold one of its fields (%#)", (change) => {
  expect(isQuestion({ ...question, ...change })).toBe(false);
});
