/** Addresses on loopback for tests that need a port before they bind it, or one that refuses connections. */
import { randomInt } from "node:crypto";
import { createServer } from "node:net";

/**
 * A loopback address of this process alone. A port there is still free when a test binds it again; on 127.0.0.1 another process may
 * have taken it. Only Linux has more than one loopback address.
 */
export const loopback =
  process.platform === "linux"
    ? `127.${64 + ((process.pid >> 16) & 63)}.${(process.pid >> 8) & 255}.${process.pid & 255}`
    : "127.0.0.1";

/**
 * Reserves a /24 subnet of loopback until this process ends, and returns its first three numbers. The lock is an abstract socket, which
 * only Linux has. The subnets lie above the addresses that tests derive from a process number.
 */
export function reserveSubnet(): string {
  for (let attempt = 0; attempt < 100; attempt++) {
    const subnet = `127.${randomInt(200, 238)}.${randomInt(256)}`;
    if (process.platform !== "linux") return subnet;
    const lock = createServer().on("error", () => {});
    // Node.js binds an exclusive path before `listen` returns.
    lock.listen({ path: `\0hearsay-test-${subnet}`, exclusive: true }).unref();
    if (lock.listening) return subnet;
  }
  throw new Error("cannot reserve a subnet of loopback: 100 abstract sockets have failed to bind");
}

/**
 * The ports of `freePort` lie below the ephemeral ports of all systems, and above the development pools. The kernel could give a
 * released ephemeral port to the test's next socket with port 0.
 */
const FIRST_PORT = 28_000;
const PORTS = 4000;
let turn = randomInt(PORTS);

/** A port of `host` that is free for TCP, and probably for UDP. Until a program binds it, connections to it are refused. */
export function freePort(host = loopback): Promise<number> {
  const port = FIRST_PORT + (turn++ % PORTS);
  return new Promise((resolve, reject) => {
    const server = createServer().on("error", (error: NodeJS.ErrnoException) =>
      error.code === "EADDRINUSE" ? resolve(freePort(host)) : reject(error),
    );
    server.listen(port, host, () => server.close(() => resolve(port)));
  });
}

/** `HOST:PORT` of a port that refuses connections. */
export const closedAddress = async (): Promise<string> => `${loopback}:${await freePort()}`;
