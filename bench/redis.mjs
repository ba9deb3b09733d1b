// @ts-check
/** The Redis server of a comparison. Needs `redis-server` on the PATH. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { listening } from "./compare.mjs";

/** The command line of a Redis without snapshots. With a folder, Redis keeps an append-only file there.
 *  @param {{ address: string, port?: number, folder?: string }} settings
 *  @returns {[program: string, ...flags: string[]]} */
export function redisCommand({ address, port = 6379, folder }) {
  const persistence = folder ? ["--appendonly", "yes", "--dir", folder] : [];
  return ["redis-server", "--bind", address, "--port", `${port}`, "--save", "", ...persistence];
}

/** Starts a Redis on a free loopback port, and returns its URL once it accepts connections. Redis ends with this process. */
export async function startRedis() {
  const { server, port } = await listening();
  await once(server.close(), "close");
  const [program, ...flags] = redisCommand({ address: "127.0.0.1", port });
  const redis = spawn(program, flags, { stdio: ["ignore", "pipe", "inherit"] });
  process.on("exit", () => redis.kill());
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  let lastLine = "";
  redis.on("error", ({ message }) => abort(`this benchmark needs redis-server on the PATH (${message})`));
  redis.on("close", (code, signal) => abort(`redis-server has ended with ${signal ?? code}: ${lastLine}`));
  await new Promise((resolve) => {
    createInterface({ input: redis.stdout }).on("line", (line) => {
      lastLine = line;
      if (line.includes("Ready to accept")) resolve(undefined);
    });
  });
  return `redis://127.0.0.1:${port}`;
}

/** Connects a client of the `redis` package. @param {string} url */
export async function redisClient(url) {
  const { createClient } = await import("redis");
  // The process that has started Redis reports its end.
  return createClient({ url })
    .on("error", () => {})
    .connect();
}

/** @param {string} reason */
function abort(reason) {
  console.error(`hearsay: ${reason}`);
  process.exit(1);
}
