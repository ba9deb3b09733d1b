/** Connecting to an agent: time limit, options and errors, with a socket that the test controls. */
import { syncBuiltinESMExports } from "node:module";
import net, { Socket } from "node:net";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { dial } from "./dial.ts";

const address = { host: "agent.example", port: 7373 };
let socket: Socket;
let connect: { readonly mock: { readonly calls: unknown[][] } };

beforeEach(() => {
  socket = new Socket();
  connect = vi.spyOn(net, "connect").mockImplementation((() => socket) as never);
  syncBuiltinESMExports();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

test("an address that does not answer in time", async () => {
  const dialling = dial(address, 2500);
  dialling.catch(() => {});
  vi.advanceTimersByTime(2499);
  expect(socket.destroyed).toBe(false);
  vi.advanceTimersByTime(1);
  await expect(dialling).rejects.toMatchObject({ code: "UNREACHABLE", message: "no response within 2.5 s" });
  expect(socket.destroyed).toBe(true);
  // A late error must not end the program.
  socket.emit("error", new Error("late"));
});

test("an idle connection is probed by the kernel, and has no time limit", async () => {
  const dialling = dial(address, 2500);
  socket.emit("connect");
  expect(await dialling).toBe(socket);
  expect([vi.getTimerCount(), socket.destroyed]).toEqual([0, false]);
  expect(connect.mock.calls).toEqual([[{ ...address, noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 }]]);
  socket.emit("error", new Error("before the caller listens"));
});

test.each([
  ["ECONNREFUSED", "nothing is listening there (connection refused)"],
  ["ENOTFOUND", "the host name cannot be resolved"],
  ["EAI_AGAIN", "the host name cannot be resolved"],
  ["EHOSTUNREACH", "no route to that address"],
  ["ENETUNREACH", "no route to that address"],
  ["EACCES", "the system's words"],
])("%s", async (code, message) => {
  const dialling = dial(address, 2500);
  const cause = Object.assign(new Error("the system's words"), { code });
  socket.emit("error", cause);
  await expect(dialling).rejects.toMatchObject({ code: "UNREACHABLE", message, cause });
  expect([vi.getTimerCount(), socket.destroyed]).toEqual([0, true]);
});
