/** `hearsay demo`: how it ends, and that it leaves nothing behind. The agents and the page are not started. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { main } from "../../../agent/test/composed.ts";
import { DemoPool } from "./demo/pool.ts";
import { DemoError } from "./demo/scenario.ts";
import { LabServer } from "./lab-server.ts";

const signals = ["exit", "SIGINT", "SIGTERM", "SIGHUP"] as const;
const listeners = () => signals.map((name) => process.listenerCount(name));
const closeLab = vi.fn();
let before: number[];
beforeEach(() => {
  closeLab.mockClear();
  before = listeners();
  vi.spyOn(LabServer, "open").mockResolvedValue({ url: "http://lab/", [Symbol.dispose]: closeLab } as never);
});
afterEach(() => vi.restoreAllMocks());

async function demo(start: () => Promise<void>, ...flags: string[]) {
  vi.spyOn(DemoPool.prototype, "start").mockImplementation(start);
  const close = vi.spyOn(DemoPool.prototype, "close");
  let err = "";
  const io = { out: () => {}, err: (text: string) => void (err += text), env: {} };
  const code = await main(["demo", "-lines", ...flags], io);
  expect([listeners(), close.mock.calls.length, closeLab.mock.calls.length]).toEqual([before, 1, 1]);
  close.mockClear();
  closeLab.mockClear();
  return [code, err];
}

test("a step that fails", async () => {
  const fail = () => Promise.reject(new DemoError("no free port"));
  expect(await demo(fail)).toEqual([1, "the demo failed: no free port\n"]);
});

test.each([
  ["a terminal", true, "xterm", [], true],
  ["a terminal that cannot move its cursor", true, "dumb", [], false],
  ["a pipe", false, "xterm", [], false],
  ["a terminal with -lines", true, "xterm", ["-lines"], false],
])("on %s", async (_, isTTY, term, flags, isLive) => {
  let written = "";
  const write = (text: string) => (written += text);
  vi.spyOn(process, "stdout", "get").mockReturnValue({ isTTY, write } as never);
  const others = process.listeners("exit");
  vi.spyOn(DemoPool.prototype, "start").mockImplementation(async () => {
    // When the process ends, the terminal returns to its old state.
    const [atExit] = process.listeners("exit").filter((listener) => !others.includes(listener));
    atExit!.call(process, 1);
    expect(written.endsWith("\x1b[?25h\x1b[?1049l")).toBe(isLive);
    throw new DemoError("no free port");
  });
  let out = "";
  const io = { out: (text: string) => void (out += text), err: () => {}, env: { TERM: term } };
  expect(await main(["demo", ...flags], io)).toBe(1);
  expect([written.startsWith("\x1b[?1049h"), out.includes("Five agents start")]).toEqual([isLive, !isLive]);
  if (isLive)
    expect(written).toMatch(/\?1049l.*\d:\d\d {2}Five agents start.*\nThe five agents have been stopped\.\n$/s);
});

test("a second Ctrl-C, or another end of the process, stops the agents at once", async () => {
  const exit = vi.spyOn(process, "exit").mockImplementation((() => {}) as typeof process.exit);
  const killAll = vi.spyOn(DemoPool.prototype, "killAll");
  const others = process.listeners("exit");
  await demo(async () => {
    process.emit("SIGINT");
    expect(exit).not.toHaveBeenCalled();
    process.emit("SIGTERM");
    expect(exit).toHaveBeenCalledWith(1);
    const [atExit] = process.listeners("exit").filter((listener) => !others.includes(listener));
    atExit!.call(process, 1);
    expect(killAll).toHaveBeenCalledTimes(1);
  });
});

test("Ctrl-C is its normal end, except with -once", async () => {
  const interrupt = async () => void process.emit("SIGINT");
  expect(await demo(interrupt)).toEqual([0, ""]);
  expect(await demo(interrupt, "-once")).toEqual([130, ""]);
});

test.each([
  [[], true],
  [["-once"], false],
])("as lines with the flags %j, the demo says how to end it: %s", async (flags, saysIt) => {
  vi.spyOn(DemoPool.prototype, "start").mockRejectedValue(new DemoError("no agent"));
  let out = "";
  await main(["demo", "-lines", ...flags], { out: (text: string) => void (out += text), err() {}, env: {} });
  expect(/Ctrl-C.*-once/.test(out)).toBe(saysIt);
});
