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
