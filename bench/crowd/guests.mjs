// @ts-check
/** Starts the real member in a process of its own: an agent, which takes Serf's RPC, or a program with a node. */
import { fork, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { decodeMultiStream, encode } from "@msgpack/msgpack";
import { GUEST } from "./crowd.mjs";

/** @import { ChildProcess } from "node:child_process" */
/**
 * @typedef {object} Guest
 * @property {ChildProcess} child
 * @property {boolean} [onlyJoins] the guest fetches the list, and takes no further part in the pool
 * @property {(seed: string) => Promise<number | undefined>} join a program resolves to its longest turn: ms
 * @property {() => Promise<number>} aliveCount
 * @property {(call: "alive" | "owner") => Promise<number>} [time] resolves to the duration of a call: ms
 */

const HOST = "127.22.0.1";

/** @param {string} command
 *  @param {string[]} args
 *  @param {string} folder for the snapshot and the log
 *  @returns {Promise<Guest>} */
export async function startAgent(command, args, folder) {
  const [port, rpcPort] = await Promise.all([freePort(), freePort()]);
  const flags = [
    `-node=${GUEST}`,
    `-bind=${HOST}:${port}`,
    `-rpc-addr=${HOST}:${rpcPort}`,
    `-snapshot=${join(folder, "snapshot")}`,
  ];
  const log = openSync(join(folder, "log"), "w");
  const env = { ...process.env, HEARSAY_INSECURE: "true" };
  const child = spawn(command, [...args, "agent", ...flags], { env, stdio: ["ignore", log, "inherit"] });
  closeSync(log);
  await once(child, "spawn");
  process.once("exit", () => child.kill("SIGKILL"));
  const socket = await connectTo(child, rpcPort);
  const answers = decodeMultiStream(socket);
  const next = async () => Object((await answers.next()).value ?? { Error: "the agent has ended" });
  let lastSeq = 0;
  /** @param {string} name
   *  @param {object} [body] */
  const call = async (name, body) => {
    socket.write(encode({ Command: name, Seq: ++lastSeq }));
    if (body) socket.write(encode(body));
    const header = await next();
    if (header.Error) throw new Error(`${name}: ${header.Error}`);
  };
  await call("handshake", { Version: 1 });
  return {
    child,
    async join(seed) {
      await call("join", { Existing: [seed], Replay: false });
      await next();
      return undefined;
    },
    async aliveCount() {
      await call("stats");
      const { members, failed, left } = (await next()).serf;
      return members - failed - left;
    },
  };
}

/** @param {string} library URL of the package's entry point
 *  @param {string} folder for the snapshot
 *  @returns {Promise<Guest>} */
export async function startProgram(library, folder, { hasRing = false, isolate = false, isSigned = false } = {}) {
  const signedClaims = isSigned ? "observe" : undefined;
  const options = { name: GUEST, bind: `${HOST}:0`, snapshotPath: join(folder, "snapshot"), isolate, signedClaims };
  const { child, ask } = await forkGuest("program.mjs", [JSON.stringify({ library, options, hasRing })]);
  return { child, join: (seed) => ask("join", seed), aliveCount: () => ask("aliveCount"), time: ask };
}

/** @returns {Promise<Guest>} */
export async function startFloor() {
  const { child, ask } = await forkGuest("../floor/join.mjs", []);
  return {
    child,
    onlyJoins: true,
    join: (seed) => ask("join", seed).then(() => undefined),
    aliveCount: () => ask("aliveCount"),
  };
}

/** Starts a script that answers each command with a number.
 *  @param {string} script
 *  @param {string[]} args */
async function forkGuest(script, args) {
  const child = fork(new URL(script, import.meta.url), args);
  const ended = new AbortController();
  child.once("exit", () => ended.abort(new Error("the guest has ended")));
  const next = async () => Number((await once(child, "message", { signal: ended.signal }))[0]);
  /** @param {import("./program.mjs").Command} command */
  const ask = (command, argument = "") => {
    child.send([command, argument]);
    return next();
  };
  await next();
  return { child, ask };
}

/** The CPU time of all threads so far: ms. @param {Guest} guest */
export function cpuMs({ child }) {
  const tasks = `/proc/${child.pid}/task`;
  const nanoseconds = readdirSync(tasks).map((id) =>
    Number.parseInt(readFileSync(`${tasks}/${id}/schedstat`, "utf8"), 10),
  );
  return nanoseconds.reduce((sum, one) => sum + one) / 1e6;
}

/** @param {Guest} guest */
export function residentMB({ child }) {
  const kibibytes = /VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))?.[1];
  return (Number(kibibytes) * 1024) / 1e6;
}

async function freePort() {
  const server = createServer().listen(0, HOST);
  await once(server, "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  await once(server.close(), "close");
  return port;
}

/** @param {ChildProcess} child
 *  @param {number} port */
async function connectTo(child, port) {
  const deadline = performance.now() + 30_000;
  for (;;) {
    const socket = connect(port, HOST);
    try {
      await once(socket, "connect");
      return socket;
    } catch (cause) {
      if (child.exitCode !== null || performance.now() > deadline)
        throw new Error("the agent has not started", { cause });
      await sleep(50);
    }
  }
}
