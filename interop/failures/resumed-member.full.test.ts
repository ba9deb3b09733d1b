/** A real process that resumes runs the program's overdue timers before it reads a packet. */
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

  it("with isolate keeps its keys while its main thread is blocked", async () => {
    await using pool = new Pool("resumed-blocked");
    await using worker = await start(pool, true);
    worker.child.stdin!.write(`block ${blockMs}\n`);
    expect(await worker.linesUntil("unblocked")).toEqual(["unblocked"]);
  });
});
