/** A real process that resumes runs the program's overdue timers before it reads a packet. */
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { createNode } from "hearsay";
import { describe, expect, it } from "vitest";
import { mendedMs, Pool, waitFor } from "../harness.ts";

const program = fileURLToPath(new URL("resumed-member.mjs", import.meta.url));
const blockMs = 6000;

/** Starts a peer in this process, and the program. */
async function start(pool: Pool, isolate: boolean) {
  const place = (kind: string) => {
    const { name, address } = pool.place(kind);
    return { name, bind: `${address}:7946`, insecure: true };
  };
  const [ofPeer, ofWorker] = [place("peer"), place("worker")];
  const peer = await createNode(ofPeer);
  await peer.shared.set("mark", "old");
  const child = pool.run([process.execPath, program, JSON.stringify({ ...ofWorker, seeds: [ofPeer.bind], isolate })]);
  let output = "";
  child.stdout!.setEncoding("utf8").on("data", (text: string) => (output += text));
  /** Returns the lines since the previous call. */
  const linesUntil = async (line: string) => {
    await waitFor(
      () => output.includes(`${line}\n`),
      mendedMs,
      () => `no "${line}" from the program:\n${output}`,
    );
    const lines = output.trim().split("\n");
    output = "";
    return lines;
  };
  await linesUntil("owner with old");
  return { peer, child, name: ofWorker.name, linesUntil, [Symbol.asyncDispose]: () => peer.close() };
}

describe.concurrent("a worker", () => {
  it.each([false, true])("owns no key after SIGSTOP until it has the pool's data; isolate: %s", async (isolate) => {
    await using pool = new Pool(`resumed-${isolate}`);
    await using worker = await start(pool, isolate);
    const { peer, child } = worker;
    child.kill("SIGSTOP");
    await waitFor(() => peer.member(worker.name)!.status === "failed");
    await peer.shared.set("mark", "new");
    child.kill("SIGCONT");
    expect(await worker.linesUntil("owner with new")).toEqual(["no owner", "owner with new"]);
  });

  it("keeps its keys after a long computation", async () => {
    await using pool = new Pool("resumed-computing");
    await using worker = await start(pool, false);
    worker.child.stdin!.write(`compute ${blockMs}\n`);
    expect(await worker.linesUntil("unblocked")).toEqual(["unblocked"]);
  });

  it("keeps its keys from the second synchronous wait on, but not after SIGSTOP within such a wait", async () => {
    await using pool = new Pool("resumed-waiting");
    await using worker = await start(pool, false);
    const { peer, child, name } = worker;
    child.stdin!.write(`block ${blockMs}\n`);
    await worker.linesUntil("unblocked");
    child.stdin!.write("block 1000\n");
    await worker.linesUntil("unblocked");
    child.stdin!.write(`block ${2 * blockMs}\n`);
    expect(await worker.linesUntil("unblocked")).toEqual(["unblocked"]);

    await waitFor(() => peer.member(name)!.state === "alive");
    child.stdin!.write("block 2000\n");
    await sleep(500);
    child.kill("SIGSTOP");
    await sleep(2 * blockMs);
    await peer.shared.set("mark", "new");
    child.kill("SIGCONT");
    expect((await worker.linesUntil("owner with new")).filter((line) => line !== "unblocked")).toEqual([
      "no owner",
      "owner with new",
    ]);
  });

  it("with isolate keeps its keys while its main thread is blocked", async () => {
    await using pool = new Pool("resumed-blocked");
    await using worker = await start(pool, true);
    worker.child.stdin!.write(`block ${blockMs}\n`);
    expect(await worker.linesUntil("unblocked")).toEqual(["unblocked"]);
  });
});
