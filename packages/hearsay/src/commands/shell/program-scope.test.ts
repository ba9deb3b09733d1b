import { createContext, runInContext, runInNewContext, Script } from "node:vm";
import fc from "fast-check";
import { expect, test, vi } from "vitest";
import { inOwnScope } from "./program-scope.ts";

vi.mock("node:vm", async (original) => {
  const vm = await original<typeof import("node:vm")>();
  return { ...vm, Script: vi.fn(vm.Script) };
});

test.each([
  ["", undefined],
  ["// only; a comment", undefined],
  ["const a = await 1; a + 1;; // one; more", 2],
  ["const a = [1, 2]\na\n  .map((n) => {\n return n * 2;\n})\n/* end;\n1 */", [2, 4]],
  ["let a = 1\na\n++a", 2],
  ["for (const a of []) {}\n[await 1]", [1]],
  ["[5, 6]\n[1]", 6],
  ["const a = [5, 6]\n[1]", undefined],
  ["`a;\nb`", "a;\nb"],
  ["if (false)\n  missing()", undefined],
  ["later()\n/** hoisted */ async function later() {}", undefined],
  ["if (true) return 1\n2", 1],
  ["do {} while (false) (3)", 3],
  ['"only a text"', "only a text"],
  ["{ a: await 1 }", { a: 1 }],
  ["const a = 1, b = 2\n{ a, b }; // an object", { a: 1, b: 2 }],
  ["{ const a = 1; a }", undefined],
  ["let [a] = [1]", undefined],
  ['"use strict"; (function () { return this === undefined })()', true],
])("the value of %j", async (program, value) => {
  expect(await runInNewContext(inOwnScope(`${program}\n`))).toEqual(value);
});

test.each(["const { a } = { a: 2 }", "let a", "{ var a = 2 }", "function a() {}", "class a {}"])(
  "%s leaves the global as it is",
  async (declaration) => {
    const context = createContext({ a: 1 });
    expect(await runInContext(inOwnScope(`${declaration}\nawait a\n`), context)).not.toBe(1);
    expect(runInContext("a", context)).toBe(1);
  },
);

test("a program is compiled once, however long its last statement is", async () => {
  vi.mocked(Script).mockClear();
  expect(await runInNewContext(inOwnScope(`[\n${"{ on: true },\n".repeat(200)}].length\n`))).toBe(200);
  expect(Script).toHaveBeenCalledTimes(1);
});

test("the search for the last expression does not change what a program does", async () => {
  const heads = fc.constantFrom("", "if (!f)\n", "var v = ", "// ; f(9)\n", "/*\n*/", "{ f(8) }", "f.x =\n");
  const expressions = fc.constantFrom("f(1)", "(f)", "[f(2)]", "f`;\n3`", "`4`", "-f(5)", "f(/;}/.source)", "f\n(6)");
  const statements = fc.array(fc.tuple(heads, expressions, fc.constantFrom("\n", ";\n")), { maxLength: 4 });
  async function callsOf(code: string) {
    const calls: string[] = [];
    function f(value: unknown) {
      calls.push(String(value));
      return f;
    }
    await new Function("f", `return ${code}`)(f).catch(() => calls.push("threw"));
    return [calls, String(Reflect.get(f, "x"))];
  }
  await fc.assert(
    fc.asyncProperty(statements, async (parts) => {
      const program = parts.flat().join("");
      expect(await callsOf(inOwnScope(program))).toEqual(await callsOf(`(async () => {${program}})()`));
    }),
  );
});
