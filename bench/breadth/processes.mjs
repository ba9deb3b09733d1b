// @ts-check
/** The other processes of `../breadth.mjs`, and their CPU time. All bind port 0 on loopback, and end with this process. */
import { fork, spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { decodeMultiStream, encode } from "@msgpack/msgpack";
import { SetupError } from "../../scripts/bootstrap.mjs";

/** @import { ChildProcess } from "node:child_process" */

const TOKEN = "sesame";
/** @type {ChildProcess[]} */
const children = [];
process.on("exit", endChildren);

export function endChildren() {
  for (const child of children.splice(0).reverse()) child.kill("SIGKILL");
}

/** The URL of an entry point in a built checkout.
 *  @param {string} checkout
 *  @param {string} name */
export const entryOf = (checkout, name) => pathToFileURL(join(checkout, "dist", `${name}.js`)).href;

/** Starts an encrypting node of a built checkout.
 *  @param {string} checkout
 *  @param {import("hearsay").NodeOptions} options */
export async function startNode(checkout, options) {
  /** @type {typeof import("hearsay")} */
  const { createNode } = await import(entryOf(checkout, "index"));
  const node = await createNode({ bind: "127.0.0.1:0", keys: [Buffer.alloc(32, 1)], ...options });
  await node.ready();
  return node;
}

export function ownCpuUs() {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** The CPU time of a child's threads. @param {ChildProcess} child */
function cpuUsOf({ pid }) {
  const ns = (/** @type {string} */ id) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, "utf8"), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, id) => sum + ns(id), 0) / 1000;
}

/** The CPU time of all children that have ended, from the fields `cutime` and `cstime` of proc_pid_stat(5). */
export function endedCpuUs() {
  const [, user, system] = /\) \S(?: \S+){12} (\d+) (\d+)/.exec(readFileSync("/proc/self/stat", "utf8")) ?? [];
  return 10_000 * (Number(user) + Number(system));
}

/** @param {ChildProcess} child
 *  @returns {Promise<any>} */
export function nextMessage(child) {
  return new Promise((resolve, reject) => {
    const onExit = () => reject(new SetupError(`${child.spawnargs.at(-2)} has ended, see above`));
    child.once("exit", onExit).once("message", (message) => {
      child.off("exit", onExit);
      resolve(message);
    });
  });
}

/** Starts a role of `peer.mjs`, and returns the address at which it listens.
 *  @param {import("./peer.mjs").Settings} settings */
export async function startPeer(settings) {
  const child = fork(fileURLToPath(new URL("peer.mjs", import.meta.url)), [JSON.stringify(settings)]);
  children.push(child);
  /** @type {string} */
  const address = await nextMessage(child);
  return { address, cpuUs: () => cpuUsOf(child) };
}

/** Starts an agent, and clients of its RPC and its HTTP API.
 *  @param {string} checkout
 *  @param {string[]} flags */
export async function startAgent(checkout, flags) {
  const addresses = ["-bind", "-rpc-addr", "-http-addr"].map((flag) => `${flag}=127.0.0.1:0`);
  const args = [join(checkout, "dist/bin.js"), "agent", ...addresses, `-rpc-auth=${TOKEN}`, `-http-token=${TOKEN}`];
  const child = spawn(process.execPath, [...args, ...flags], { stdio: ["ignore", "pipe", "inherit"] });
  children.push(child);
  let output = "";
  for await (const chunk of child.stdout.iterator({ destroyOnReturn: false })) {
    output += chunk;
    const rpcAddress = /RPC addr: '(.*)'/.exec(output)?.[1];
    const httpAddress = /HTTP API at http:\/\/([\d.:]+)\D/.exec(output)?.[1];
    if (!rpcAddress || !httpAddress) continue;
    child.stdout.resume();
    const rpcFlags = [`-rpc-addr=${rpcAddress}`, `-rpc-auth=${TOKEN}`];
    return { rpcFlags, rpc: await rpcClient(rpcAddress), http: httpClient(httpAddress), cpuUs: () => cpuUsOf(child) };
  }
  throw new SetupError(`the agent of ${checkout} has not started:\n${output}`);
}

/** The agent answers in the order of the calls. @param {string} address */
async function rpcClient(address) {
  const socket = connect(Number(address.split(":")[1]), "127.0.0.1").setNoDelay();
  const received = decodeMultiStream(socket.on("error", () => {}));
  /** @type {(command: string, body?: object, hasAnswer?: boolean) => Promise<void>} */
  const call = async (command, body, hasAnswer = true) => {
    socket.write(Buffer.concat([{ Command: command, Seq: 1 }, ...(body ? [body] : [])].map((one) => encode(one))));
    const [header, answer] = [received.next(), hasAnswer && received.next()];
    const { Error: error } = /** @type {{ Error: string }} */ ((await header).value);
    if (error) throw new Error(`${command}: ${error}`);
    await answer;
  };
  await call("handshake", { Version: 1 }, false);
  await call("auth", { AuthKey: TOKEN }, false);
  return call;
}

/** @param {string} address
 *  @returns {(method: string, path: string, body?: object) => Promise<void>} */
export function httpClient(address) {
  const options = { agent: new Agent({ keepAlive: true }), headers: { authorization: `Bearer ${TOKEN}` } };
  /** @type {ReturnType<typeof httpClient>} */
  const call = (method, path, body) =>
    new Promise((resolve, reject) => {
      const sent = request(`http://${address}${path}`, { ...options, method }, (response) => {
        if (Number(response.statusCode) >= 300) reject(new Error(`${method} ${path}: status ${response.statusCode}`));
        response.resume().on("end", resolve);
      });
      // The server closes connections that are idle during the other build's turn.
      sent.on("error", (error) => (sent.reusedSocket ? resolve(call(method, path, body)) : reject(error)));
      sent.end(body && JSON.stringify(body));
    });
  return call;
}
