/** Servers that keep documents in memory and save them on release, in a test pool. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { onTestFinished } from "vitest";
import { NodeRing } from "../node-ring.ts";

export const ids = Array.from({ length: 30 }, (_, i) => `doc-${i}`);

/** A timer of the node's process, which a pause delays. */
export const sleep = (node: HearsayNode, ms: number) =>
  new Promise<void>((end) => NodeRing.hostOf(node.ring()).node.scheduler.time.setTimer(end, ms));

/** A pool whose warnings of this condition are collected. */
export async function poolWith(condition: string, nodes: number, seed: number, more: TestNodeOptions = {}) {
  const warnings: string[] = [];
  const warn = (fields: object, text: string) => void (Object(fields).condition === condition && warnings.push(text));
  const options = { logger: { trace() {}, debug() {}, info() {}, warn, error: warn }, ...more };
  const pool = await createTestPool({ nodes: Array(nodes).fill(options), seed, disk: "memory" });
  onTestFinished(() => pool.close());
  return { pool, warnings, options };
}

export async function documents({ seed = 1, nodes = 3, saveMs = 500, more = {} as TestNodeOptions } = {}) {
  const tags = { role: "editor" };
  const { pool, warnings, options } = await poolWith("release-failed", nodes, seed, { tags, ...more });
  const rows = new Map<string, number[]>();
  const confirmed: number[] = [];
  const errors: string[] = [];
  let count = 0;

  function serve(node: HearsayNode) {
    const ring = node.ring(tags);
    const open = new Map<string, number[]>();
    const server = { node, ring, open, reasons: [] as string[], save: (_: AbortSignal) => sleep(node, saveMs) };
    ring.onRelease(async ({ isReleased, reason, signal }) => {
      const released = [...open].filter(([id]) => isReleased(id));
      server.reasons.push(reason);
      for (const [id] of released) open.delete(id);
      if (released.length === 0 || reason === "lost") return;
      await server.save(signal);
      for (const [id, edits] of released) rows.set(id, [...edits]);
    });
    node.handle<[string, number, number]>("edit", async ([id, edit, ms]) => {
      if (!open.has(id)) open.set(id, [...(rows.get(id) ?? [])]);
      const edits = open.get(id)!;
      await sleep(node, ms);
      edits.push(edit);
      return edits;
    });
    return server;
  }

  const servers = pool.nodes.map(serve);
  const client = (await pool.add({ ...options, tags: {}, name: "client" })).ring(tags);
  async function edit(id: string, ms = 20, ring = client) {
    const number = count++;
    const edits = await ring.request<number[]>(id, "edit", [id, number, ms], { timeoutMs: 30_000 });
    confirmed.push(number);
    return edits;
  }
  /** Edits through the client and through the servers, whose views differ, until the work has ended. */
  async function during(work: Promise<unknown> | number) {
    const end = typeof work === "number" ? pool.now() + work : 0;
    let isDone = false;
    const ended = Promise.resolve(work).finally(() => (isDone = true));
    while (!isDone || pool.now() < end) {
      const id = ids[(count >> 1) % ids.length]!;
      edit(id).catch(({ code }) => errors.push(code));
      edit(id, 20, servers[(count % 101) % servers.length]!.ring).catch(() => {});
      await pool.advance(20);
    }
    await ended;
  }
  const editAll = () => pool.until(Promise.all(ids.map((id) => edit(id))));
  async function lostEdits() {
    const before = [...confirmed];
    const kept = new Set((await editAll()).flat());
    return before.filter((one) => !kept.has(one));
  }
  const add = async (node?: HearsayNode) => servers[servers.push(serve(node ?? (await pool.add(options)))) - 1]!;
  const idOf = ({ node }: { node: HearsayNode }) => ids.find((id) => client.owner(id)!.name === node.name)!;
  return { pool, servers, client, warnings, errors, add, edit, editAll, during, lostEdits, idOf };
}

/** Two members join at once, two leave at once, then one does each. Returns all that has gone wrong. */
export async function deploy(seed: number, more: TestNodeOptions = {}) {
  const { servers, add, during, lostEdits, errors, warnings } = await documents({ seed, more });
  const stop = async (index: number) => {
    if ((seed + index) % 2 === 0) await servers[index]!.ring.drain();
    await servers[index]!.node.leave();
  };
  await during(800);
  await add();
  await add();
  await during((seed % 5) * 250);
  await during(Promise.all([stop(0), stop(1)]));
  await add();
  await during(stop(2));
  await during(1000);
  const lost = servers.flatMap(({ reasons }) => reasons.filter((reason) => reason === "lost"));
  return [...(await lostEdits()), ...errors, ...warnings, ...lost];
}
