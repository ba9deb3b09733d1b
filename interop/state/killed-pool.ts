/** Three processes with state files, for `kills.full.heavy.test.ts`: a node, a node with `isolate`, and an agent. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { launch, mendedMs, program, waitFor } from "../harness.ts";

export interface Call {
  readonly action: "set" | "delete" | "get" | "add" | "reset" | "total";
  readonly name: string;
  readonly scope: "zone" | "all";
  readonly value?: string;
}

export interface Member {
  /** Rejects when the process is killed. */
  call(call: Call): Promise<unknown>;
  kill(): Promise<void>;
}

/** The state of libuv's thread pool in the two nodes. A full pool moves their logs to a thread of their own. */
type ThreadPool = "idle" | "full";

const writer = fileURLToPath(new URL("./writing.mjs", import.meta.url));
const token = "token-of-the-kill-test";

/** Starts the processes. The first one is the seed of the others. */
export async function startMembers(
  folder: string,
  subnet: string,
  saveIntervalMs: number,
  threadPool: ThreadPool,
): Promise<Member[]> {
  const seed = `${subnet}.1`;
  const options = (name: string, bind: string) => ({
    name,
    bind,
    insecure: true,
    tags: { zone: "eu" },
    levels: {},
    stateFile: join(folder, name),
    stateSaveIntervalMs: saveIntervalMs,
  });
  const first = await startNode(options("plain", seed), threadPool);
  const others = await Promise.all([
    startNode({ ...options("isolated", `${subnet}.2`), isolate: true, seeds: [seed] }, threadPool),
    startAgent(`${subnet}.3`, [`-join=${seed}`, `-state-file=${join(folder, "agent")}`]),
  ]);
  return [first, ...others];
}

async function startNode(options: object, threadPool: ThreadPool): Promise<Member> {
  const child = launch([process.execPath, writer, JSON.stringify(options), threadPool]);
  const waiting = new Map<number, (result: unknown) => void>();
  const killed = once(child, "close").then(() => Promise.reject(new Error("killed")));
  killed.catch(() => {});
  child.stdin!.on("error", () => {});
  createInterface({ input: child.stdout! }).on("line", (line) => {
    // The kill can cut the last line.
    if (!line.endsWith("}")) return;
    const { id, result } = JSON.parse(line);
    waiting.get(id)!(result);
  });
  const call = (one: Call) => {
    const id = waiting.size;
    child.stdin!.write(`${JSON.stringify({ id, ...one })}\n`);
    return Promise.race([new Promise((resolve) => waiting.set(id, resolve)), killed]);
  };
  await call({ action: "get", name: "started", scope: "zone" });
  return { call, kill: () => kill(child) };
}

async function startAgent(address: string, flags: readonly string[]): Promise<Member> {
  const addresses = ["-bind", "-retry-join-wan", "-http-addr"].map((flag) => `${flag}=${address}`);
  const fixed = ["-node=agent", "-insecure", "-tag=zone=eu", `-rpc-addr=${address}:7373`, `-http-token=${token}`];
  const child = launch([...program("hearsay"), "agent", ...addresses, ...fixed, ...flags]);
  const request = (method: string, path: string, body?: object) =>
    fetch(`http://${address}:7374/v1/${path}`, {
      method,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      body: body ? JSON.stringify(body) : null,
    });
  const call = async ({ action, name, scope, value }: Call) => {
    const method = { set: "PUT", delete: "DELETE", get: "GET", add: "POST", reset: "DELETE", total: "GET" }[action];
    const kind = ["set", "delete", "get"].includes(action) ? "shared" : "counters";
    const response = await request(method, `${kind}/${name}?scope=${scope}`, action === "set" ? { value } : undefined);
    const text = await response.text();
    if (!response.ok && response.status !== 404) throw new Error(text);
    if (action === "total") return Number(JSON.parse(text).value ?? 0);
    return action === "get" ? JSON.parse(text).value : undefined;
  };
  const answers = () => request("GET", "members").then(Boolean, () => false);
  await waitFor(answers, mendedMs, () => "the agent does not answer");
  return { call, kill: () => kill(child) };
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill("SIGKILL")) await once(child, "close");
}
