// @ts-check
/** Controls a process of `member.mjs` on a host. For `bench/distance.mjs` and `interop/state/distance.full.test.ts`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";

/** @typedef {typeof import("./member.mjs").commands} Commands */

const program = fileURLToPath(new URL("member.mjs", import.meta.url));

export class RemoteMember {
  #ended = new AbortController();

  constructor(/** @type {import("../../interop/network.ts").Host} */ host) {
    this.host = host;
    const [command = "", ...args] = [...host.enter, process.execPath, "--no-warnings", program];
    this.child = spawn(command, args, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    this.child.on("exit", (code, signal) => this.#ended.abort(`${host.address} ended with ${signal ?? code}`));
  }

  /** Runs a command. The previous one must have ended.
   *  @template {keyof Commands} Name
   *  @param {Name} name
   *  @param {Parameters<Commands[Name]>} args
   *  @returns {Promise<Awaited<ReturnType<Commands[Name]>>>} */
  async call(name, ...args) {
    this.child.send({ name, args });
    const [{ result }] = await once(this.child, "message", { signal: this.#ended.signal });
    return result;
  }

  /** Resolves when the node is ready.
   *  @param {RemoteMember[]} seeds */
  start(...seeds) {
    return this.call(
      "start",
      this.host.address,
      seeds.map(({ host }) => `${host.address}:7946`),
    );
  }

  async kill() {
    if (this.child.kill("SIGKILL")) await once(this.child, "exit");
  }

  [Symbol.asyncDispose]() {
    return this.kill();
  }
}
