/** Nodes that start with the files of an earlier run, or with a wrong clock. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HearsayNode, NodeOptions } from "hearsay/api";
import { createNode } from "hearsay/node";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { loopback } from "../../../tests/loopback.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-restart-"));
const nodes: HearsayNode[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  await Promise.all(nodes.splice(0).map((node) => node.close()));
});
afterAll(() => rmSync(folder, { recursive: true }));

async function start(name: string, options: NodeOptions = {}): Promise<HearsayNode> {
  const node = await createNode({ name, bind: `${loopback}:0`, profile: "local", ...options });
  nodes.push(node);
  return node;
}

const at = ({ address, port }: HearsayNode) => `${address}:${port}`;

test("a node with a snapshot and no seeds is ready when it has the data, or when no member answers", async () => {
  const snapshotPath = join(folder, "snapshot");
  const a = await start("a");
  await a.shared.set("kept", true);
  const first = await start("b", { seeds: [at(a)], snapshotPath });
  await first.ready();
  await first.close();
  const second = await start("b", { bind: at(first), snapshotPath });
  await second.ready();
  expect(second.shared.get("kept")).toBe(true);
  await second.close();
  await a.close();
  const third = await start("b", { bind: at(first), snapshotPath });
  await third.ready();
  expect(third.alive()).toEqual([]);
});

test("a state file of a run whose clock was years ahead does not keep later keys from the pool", async () => {
  const stateFile = join(folder, "state");
  const { now } = Date;
  const clock = vi.spyOn(Date, "now").mockImplementation(() => now() + 3 * 365 * 86_400_000);
  const first = await start("b", { stateFile });
  await first.shared.set("kept", true);
  await first.saveState();
  clock.mockRestore();
  await first.state.set("load", 1);
  await first.saveState();
  await first.close();
  const a = await start("a");
  const second = await start("b", { stateFile, seeds: [at(a)] });
  await second.state.set("load", 2);
  await expect.poll(() => [a.state.of("b").get("load"), a.shared.get("kept")]).toEqual([2, true]);
  await second.saveState();
});

test("a member without replicated state that comes before the join does not make a node ready", async () => {
  const a = await start("a");
  await a.shared.set("kept", true);
  const b = await start("b", { seeds: [at(a)], lazySeeds: true });
  await (await start("serf", { state: false })).join([at(b)]);
  await expect.poll(() => b.alive().length).toBeGreaterThan(0);
  expect(b.health().ready && b.shared.get("kept") === undefined).toBe(false);
  await b.join([at(a)]);
  await b.ready();
  expect(b.shared.get("kept")).toBe(true);
});
