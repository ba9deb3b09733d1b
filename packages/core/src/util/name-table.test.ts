import { expect, it } from "vitest";
import { NameTable } from "./name-table.ts";

it("a name keeps its number while it is in use, and the number is used again afterwards", () => {
  const names = new NameTable();
  const [a, b] = [names.acquire("a"), names.acquire("b")];
  expect([names.acquire("a"), names.find("a"), names.nameOf(b), names.length]).toEqual([a, a, "b", 2]);
  names.release(a);
  expect(names.find("a")).toBe(a);
  names.release(a);
  expect(names.find("a")).toBe(-1);
  for (let i = 0; i < 100; i++) {
    const id = names.acquire(`guest ${i}`);
    expect([id, names.nameOf(id)]).toEqual([a, `guest ${i}`]);
    names.release(id);
  }
  expect([names.length, names.find("b")]).toEqual([2, b]);
});
