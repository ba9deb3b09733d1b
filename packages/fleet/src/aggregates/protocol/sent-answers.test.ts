import { expect, test } from "vitest";
import { SentAnswers } from "./sent-answers.ts";

test("answers of all sizes stay as they were sent", () => {
  const answers = new SentAnswers();
  const sizes = [1, 900, 1100, 49, 2048, 3000, 0, 700];
  const written = new Uint8Array(3000);
  for (const [i, size] of sizes.entries()) {
    const isRoom = answers.add(`n${i}`, i, written.fill(i + 1).subarray(0, size));
    expect(isRoom).toBe(true);
  }
  for (const [i, size] of sizes.entries())
    expect(answers.find(`n${i}`)).toEqual({ exchange: i, bytes: new Uint8Array(size).fill(i + 1) });
});

test("only the latest answer to each member is kept, and those to the latest 1,024 members", () => {
  const answers = new SentAnswers();
  const add = (to: number, exchange: number) => answers.add(`n${to}`, exchange, new Uint8Array(10));
  for (let i = 0; i < 1024; i++) add(i, 1);
  // An answer to a member that has one takes no further place, and is the latest from now on.
  expect([add(0, 2), answers.find("n0")?.exchange]).toEqual([true, 2]);
  expect([add(1024, 1), answers.find("n0")?.exchange, answers.find("n1")]).toEqual([false, 2, undefined]);
  answers.clear();
  expect([answers.find("n0"), add(0, 1)]).toEqual([undefined, true]);
});
