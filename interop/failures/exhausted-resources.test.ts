/**
 * Failures around an agent: full disks for its log and its files, no free file descriptors, a log without a reader, and a
 * closed terminal. The agent must continue, report what it has lost, and restart with the data that it had saved.
 *
 * Both disks are small file systems in a private mount namespace.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connectClient, type FeatureClient } from "../../packages/agent/test/feature-client.ts";
import { mayEnd, watch } from "../children.ts";
import { canNetns, mendedMs, Pool, program, waitFor } from "../harness.ts";

/** Unit in which the disk allocates space. On a full disk, a file can still grow within its last page. */
const PAGE_BYTES = 4096;

const folder = mkdtempSync(join(tmpdir(), "hearsay-surroundings-"));
const pool = new Pool("surroundings");
const { address } = pool.place("agent");
const own: ChildProcess[] = [];
/** Process that keeps the mount namespace with the two disks. */
let holder: ChildProcess;
/** Path at which this process can access the disks. */
let disks = "";

beforeAll(async () => {
  if (!canNetns) return;
  for (const disk of ["log", "files"]) mkdirSync(join(folder, disk));
  const mount = (disk: string) => `mount -t tmpfs -o size=256k tmpfs '${join(folder, disk)}'`;
  const script = `${mount("log")} && ${mount("files")} && echo ready && exec sleep 600`;
  holder = start(["unshare", "--mount", "--", "sh", "-c", script], "pipe");
  await once(holder.stdout!, "data");
  disks = `/proc/${holder.pid}/root${folder}`;
});

afterAll(async () => {
  for (const child of own) child.kill("SIGKILL");
  await pool[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true, force: true });
});

function start([command, ...args]: readonly string[], stdout: "pipe" | "ignore"): ChildProcess {
  const child = watch(spawn(command!, args, { stdio: ["ignore", stdout, "pipe"] }));
  own.push(child);
  return child;
}

const files = (name: string) => join(folder, "files", name);
const enter = () => ["nsenter", `--mount=/proc/${holder.pid}/ns/mnt`, "--"];
/** @param output shell redirections */
const agentLine = (output: string) => {
  const flags = [
    "-insecure",
    `-node=alone -bind=${address} -rpc-addr=${address}:7373 -profile=local`,
    `-snapshot=${files("snapshot")} -state-file=${files("state")} -tags-file=${files("tags")}`,
    `-event-handler='user:run=echo ran >> ${join(folder, "ran")}'`,
  ];
  const command = program("hearsay").map((word) => `'${word}'`);
  return ["sh", "-c", `echo $$ > ${join(folder, "pid")}; exec ${command.join(" ")} agent ${flags.join(" ")} ${output}`];
};

async function connected(): Promise<FeatureClient> {
  let client: FeatureClient | undefined;
  await waitFor(async () => {
    client = await connectClient({ host: address, port: 7373, timeoutMs: 10_000 }).catch(() => undefined);
    return client !== undefined;
  });
  return client!;
}

async function killAgent(client: FeatureClient): Promise<void> {
  await client.close();
  const pid = Number(readFileSync(join(folder, "pid"), "utf8"));
  // The reader of its log ends with the agent.
  for (const child of own) if (child !== holder) mayEnd(child);
  process.kill(pid, "SIGKILL");
  await waitFor(() => !readdirSync("/proc").includes(`${pid}`));
}

/** Causes lines of about 300 bytes in the agent's log. */
const sendEvents = async (client: FeatureClient, count: number) => {
  for (let i = 0; i < count; i++) await client.event(`${i}-${"x".repeat(250)}`, new Uint8Array(), { coalesce: false });
};

/** Fills the disk. The returned function frees the space again. */
function fill(disk: string): () => void {
  const path = join(disks, disk, "fill");
  writeFileSync(path, "");
  for (const bytes of [PAGE_BYTES, 1]) {
    try {
      for (;;) appendFileSync(path, Buffer.alloc(bytes));
    } catch (error) {
      expect(error).toMatchObject({ code: "ENOSPC" });
    }
  }
  return () => rmSync(path);
}

describe.skipIf(!canNetns)("an agent continues, reports its losses, and restarts", () => {
  test("with full disks and without free file descriptors", async () => {
    start([...enter(), ...agentLine(`>> ${join(folder, "log/agent.log")} 2>&1`)], "ignore");
    const client = await connected();
    const log = () => readFileSync(join(disks, "log/agent.log"), "utf8");
    await client.counters.add("kept", 1);
    await client.tags({ kept: "1" }, []);
    await waitFor(() => log().includes("Log data will now stream in"));

    const clearLog = fill("log");
    await sendEvents(client, 1.5 * (PAGE_BYTES / 250));
    clearLog();
    await sendEvents(client, 1);
    await waitFor(() => /\[WARN\] agent: \d+ log lines were lost: the disk is full/.test(log()), mendedMs, log);

    const clearFiles = fill("files");
    await expect(client.tags({ kept: "2" }, [])).rejects.toThrow("tags file");
    const fillPage = async () => {
      for (let i = 0; i < PAGE_BYTES / 100; i++) await client.counters.add(`filling-${"x".repeat(100)}`, 1);
    };
    await expect(fillPage()).rejects.toThrow("the disk is full");
    clearFiles();
    await client.counters.add("kept", 1);
    await client.tags({ kept: "3" }, []);
    expect(log()).toContain("the disk is full");

    const pid = readFileSync(join(folder, "pid"), "utf8").trim();
    const limit = (count: string | number) => execFileSync("prlimit", ["--pid", pid, `--nofile=${count}:`]);
    const before = execFileSync("prlimit", ["--pid", pid, "--nofile", "--noheadings", "--output=SOFT"], {
      encoding: "utf8",
    });
    limit(readdirSync(`/proc/${pid}/fd`).length);
    await client.event("run", new Uint8Array(), { coalesce: false });
    await waitFor(() => /Error invoking script .*EMFILE/.test(log()), mendedMs, log);
    limit(before.trim());
    await client.event("run", new Uint8Array(), { coalesce: false });
    await waitFor(() => readdirSync(folder).includes("ran"), mendedMs, log);
    await killAgent(client);
  });

  test("without a reader of its log", async () => {
    const pipe = join(folder, "pipe");
    execFileSync("mkfifo", [pipe]);
    const read = (into: string) => {
      writeFileSync(join(folder, into), "");
      return start(["sh", "-c", `exec cat ${pipe} > ${join(folder, into)}`], "ignore");
    };
    const seen = (name: string) => readFileSync(join(folder, name), "utf8");
    const reader = read("seen-1");
    start([...enter(), ...agentLine(`> ${pipe} 2>&1`)], "ignore");
    const client = await connected();
    expect((await client.counters.get("kept")).value).toBe(2n);
    expect((await client.members())[0]!.tags).toMatchObject({ kept: "3" });
    await waitFor(() => seen("seen-1").includes("Log data will now stream in"));
    reader.kill();
    await once(reader, "exit");
    await sendEvents(client, 3);
    read("seen-2");
    await waitFor(async () => {
      await sendEvents(client, 1);
      return /\[WARN\] agent: \d+ log lines were lost: the pipe was closed/.test(seen("seen-2"));
    });
    await killAgent(client);
  });

  test("without its terminal", async () => {
    const line = [...enter(), ...agentLine("")].map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
    const terminal = start(["script", "--quiet", "--command", line, "/dev/null"], "pipe");
    let shown = "";
    terminal.stdout!.on("data", (text) => (shown += text));
    const client = await connected();
    await waitFor(
      () => shown.includes("Log data will now stream in"),
      mendedMs,
      () => shown,
    );
    terminal.kill("SIGKILL");
    await once(terminal, "exit");
    await sendEvents(client, 3);
    for await (const told of await client.monitor("WARN")) {
      if (told.includes("log lines are being dropped: the terminal or disk is no longer available")) break;
    }
    expect((await client.counters.get("kept")).value).toBe(2n);
    await killAgent(client);
  });
});
