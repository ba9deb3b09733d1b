/** Tests how methods read their options argument. */

import { expect, test, vi } from "vitest";
import { resultText } from "../testing/plain-text.ts";
import { callOptions, lenient } from "./call-options.ts";

test("an argument that is no object is refused, unless the method is lenient", () => {
  expect(callOptions("ready", undefined)).toEqual({});
  for (const wrong of [5, null] as never[]) {
    expect(resultText(() => callOptions("ready", wrong))).toBe(
      `BAD_OPTION options | options must be an object, received ${wrong}; the last argument of ready() is { signal }`,
    );
    expect(callOptions("join", lenient(wrong))).toEqual({});
  }
  expect(resultText(() => callOptions("ready", { signal: "x" }))).toBe(
    'BAD_OPTION signal | signal must be an AbortSignal, received "x"',
  );
});

test("a signal may be of another realm, but must be whole", () => {
  const other = { aborted: false, addEventListener() {} };
  expect(callOptions("join", { signal: other } as never)).toEqual({ signal: other });
  for (const signal of [{ aborted: false }, { addEventListener() {} }, { aborted: 0, addEventListener() {} }]) {
    expect(() => callOptions("join", { signal } as never)).toThrow("must be an AbortSignal");
  }
  expect(callOptions("join", { signal: null } as never)).toEqual({ signal: null });
});

test("an unknown option is ignored with a warning, once", () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  try {
    const { signal } = new AbortController();
    for (let i = 0; i < 2; i++) {
      callOptions("forceLeave", { prun: true, prune: true, signal }, ["prune", "signal"]);
      callOptions("fetchFile", { zzzzz: 1, version: "1", pin: true, other: undefined }, ["version", "pin", "signal"]);
      callOptions("alive", { signal }, ["self"]);
      callOptions("userEvent", { coalesce: true, scope: "zone", signal }, ["coalesce", "scope", "signal"]);
    }
    expect(warn.mock.calls).toEqual(
      [
        "forceLeave() ignores the unknown option prun; did you mean prune?",
        "fetchFile() ignores the unknown option zzzzz; valid options: version, pin, signal",
        "alive() ignores the unknown option signal; valid options: self",
      ].map((text) => [text, { type: "HearsayWarning", code: "HEARSAY_UNKNOWN_OPTION" }]),
    );
  } finally {
    warn.mockRestore();
  }
});

test("an object of another kind gets one warning, with the form of the call or its options", () => {
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const other = Object.fromEntries([..."abcdef"].map((name) => [name, 1]));
  callOptions("run", other, ["servers"], "use run(node, { servers: [server] })");
  callOptions("leave", new Uint8Array(100), ["signal", "timeoutMs"]);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    "run() ignores 6 unknown options, such as a; use run(node, { servers: [server] })",
    "leave() ignores 100 unknown options, such as 0; valid options: signal, timeoutMs",
  ]);
});
