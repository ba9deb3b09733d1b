/** Ports that answer EACCES, as do the blocks of ports that Windows reserves for Hyper-V and WSL. */
import { Socket } from "node:dgram";
import { Server } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { bindError, NodeError } from "../api/errors.ts";
import { onFreePort } from "../options/port-range.ts";
import { closeSockets, openSockets } from "./sockets.ts";

afterEach(() => void vi.restoreAllMocks());

const systemError = (code: string) => Object.assign(new Error(code), { code });

function refuse<T extends Server | Socket>(this: T): T {
  process.nextTick(() => this.emit("error", systemError("EACCES")));
  return this;
}

/** Starts on a range from port 7001. The first ports fail with these codes. */
const startOnRange = (...codes: string[]) =>
  onFreePort({ bind: "127.0.0.1:7001-7003" }, async ({ bind }) => {
    if (codes.length > 0) throw bindError(systemError(codes.shift()!), bind, "TCP");
    return bind;
  });

test("port 0 passes over several blocks of reserved ports", async () => {
  const listen = vi.spyOn(Server.prototype, "listen");
  for (let i = 0; i < 300; i++) listen.mockImplementationOnce(refuse);
  const sockets = await openSockets("127.0.0.1", 0);
  expect(sockets.tcp.address()).toMatchObject({ port: sockets.udp.address().port });
  await closeSockets(sockets);
});

test("port 0 fails if the system refuses every port", async () => {
  vi.spyOn(Server.prototype, "listen").mockImplementation(refuse);
  await expect(openSockets("127.0.0.1", 0)).rejects.toMatchObject({ code: "BIND_FAILED", cause: { code: "EACCES" } });
});

test("a fixed port that is reserved is an error", async () => {
  vi.spyOn(Socket.prototype, "bind").mockImplementationOnce(refuse);
  await expect(openSockets("127.0.0.1", 7001)).rejects.toMatchObject({
    code: "BIND_FAILED",
    message: expect.stringContaining("127.0.0.1:7001 (UDP) is reserved"),
  });
});

test("a range passes over reserved and used ports", async () => {
  expect(await startOnRange("EACCES", "EADDRINUSE")).toBe("127.0.0.1:7003");
});

test.each([
  ["EACCES EACCES EACCES", "BIND_FAILED", "7001-7003 are reserved or privileged (EACCES)"],
  ["EACCES EADDRINUSE EACCES", "ADDRESS_IN_USE", "7001-7003 are in use or reserved; widen the range"],
  ["EMFILE", "BIND_FAILED", "7001 (TCP) failed: too many open files (EMFILE)"],
  ["ENOBUFS", "BIND_FAILED", "7001 (TCP) failed (ENOBUFS)"],
])("a range whose ports answer %s fails with %s", async (codes, code, text) => {
  await expect(startOnRange(...codes.split(" "))).rejects.toMatchObject({
    code,
    message: expect.stringContaining(text),
  });
});

test("EACCES of a file does not lead to the next port", async () => {
  const error = new NodeError("KEYRING_FILE", "unreadable", { cause: systemError("EACCES") });
  await expect(onFreePort({ bind: "127.0.0.1:7001-7003" }, () => Promise.reject(error))).rejects.toBe(error);
});
