/** Confirmed writes on real sockets and disks, with and without `isolate`. The owners and the worker threads use `dist`. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { NodeOptions } from "hearsay";
import { describe, expect, onTestFinished, test } from "vitest";
import { loopback } from "../../tests/loopback.ts";
import { launch } from "../children.ts";
import { Pool, runCli, waitFor } from "../harness.ts";

const { createNode }: typeof import("hearsay") = await import(new URL("../../dist/index.js", import.meta.url).href);
const program = fileURLToPath(new URL("./document-owner.mjs", import.meta.url));
const ids = Array.from({ length: 60 }, (_, i) => `doc-${i}`);

describe.each([false, true])("isolate: %s", (isolate) => {
  const common: NodeOptions = { bind: `${loopback}:0`, insecure: true, isolate };

  test("a join, a drain and a leave of processes lose no edit that their owners save in shared keys", async () => {
    await using client = await createNode({ ...common, name: "client" });
    const seeds = [`${loopback}:${client.port}`];
    const start = (name: string) => launch([process.execPath, program, JSON.stringify({ ...common, name, seeds })]);
    const ring = client.ring({ role: "docs" });
    const [a, b] = [start("a"), start("b")];
    await waitFor(() => ring.owners("any", 9).length === 2);

    const confirmed = new Map<string, { edits: number; by: string }>();
    const lost: string[] = [];
    let isOver = false;
    const editing = ids.map(async (id) => {
      while (!isOver) {
        const reply = await ring.request<{ edits: number; by: string }>(id, "edit", id);
        if (reply.edits !== (confirmed.get(id)?.edits ?? 0) + 1) lost.push(`${id} at ${reply.by}`);
        confirmed.set(id, reply);
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    });
    const areServedBy = (...names: string[]) =>
      waitFor(() => {
        const servers = new Set(ids.map((id) => confirmed.get(id)?.by));
        return [...servers].sort().join() === names.join();
      });
    await areServedBy("a", "b");
    const c = start("c");
    await areServedBy("a", "b", "c");
    await client.request("a", "drain");
    await areServedBy("b", "c");
    b.kill("SIGTERM");
    await once(b, "close");
    await areServedBy("c");
    isOver = true;
    await Promise.all(editing);
    for (const child of [a, c]) child.kill("SIGKILL");
    expect(lost).toEqual([]);
  });

  test("a member can read each change when its call with wait resolves", async () => {
    await using writer = await createNode({ ...common, name: "writer" });
    await using reader = await createNode({ ...common, name: "reader", seeds: [`${loopback}:${writer.port}`] });
    await waitFor(() => writer.alive().length === 1);
    for (let i = 1; i <= 100; i++) {
      await writer.shared.set("k", i, { wait: true });
      expect(reader.shared.get("k")).toBe(i);
      await writer.counter("c").add(1, { wait: true });
      expect(reader.counter("c").value()).toBe(BigInt(i));
    }
  });

  test("a reload on one state file fails no write, and the file has them all", async () => {
    const folder = mkdtempSync(join(tmpdir(), "hearsay-reload-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const options = { ...common, stateFile: join(folder, "state") };
    const old = await createNode({ ...options, name: "old" });
    let count = 0;
    const write = () => Promise.all([old.shared.set("count", ++count), old.counter("count").add()]);
    let hasStarted = false;
    const started = createNode({ ...options, name: "new", seeds: [`${loopback}:${old.port}`] }).finally(() => {
      hasStarted = true;
    });
    while (!hasStarted) await write();
    for (let i = 0; i < 20; i++) await write();
    await old.leave();
    await (await started).close();
    await using later = await createNode({ ...options, name: "later" });
    expect([later.shared.get("count"), later.counter("count").value()]).toEqual([count, BigInt(count)]);
  });
});

test("a command with -wait ends when all agents have the change, and fails with the name of a frozen one", async () => {
  await using pool = new Pool("wait");
  const first = await pool.hearsay();
  const second = await pool.hearsay({ join: first });
  const run = (line: string, agent = first) => {
    const [family, verb, ...rest] = line.split(" ");
    return runCli("hearsay", [family!, verb!, `-rpc-addr=${agent.rpc}`, ...rest]);
  };
  await waitFor(async () => (await runCli("hearsay", ["members", `-rpc-addr=${first.rpc}`])).includes(second.name));
  await run("state set -shared -wait k v");
  expect(await run("state get -shared k", second)).toBe("v\n");
  await expect(run("state delete -timeout=1s k")).rejects.toThrow("-timeout needs -wait");

  process.kill(second.pid, "SIGSTOP");
  const limit = "-wait -timeout=100ms";
  const lines = [
    `state set ${limit} k v`,
    `state delete -shared ${limit} k`,
    `counter add ${limit} c 7`,
    `counter delete ${limit} c`,
  ];
  const errors: string[] = [];
  for (const line of lines) errors.push(await run(line).catch(({ message }) => message));
  process.kill(second.pid, "SIGCONT");
  for (const error of errors)
    expect(error).toMatch(RegExp(`has taken effect, but was not confirmed within 100 ms: .*"${second.name}"`));
  expect(errors[3]).toContain("the deletion has removed a total of 7");
});
