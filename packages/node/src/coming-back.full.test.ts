/** Members of a split pool find each other, and receive the user events that they have missed once. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HearsayNode, NodeOptions } from "hearsay/api";
import { afterAll, afterEach, describe, expect, test } from "vitest";
import { until } from "./testing/fake-machine.ts";
import { at, eventsAt, Nodes, variants } from "./testing/variants.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-back-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const local = new Nodes(variants[0]!);
const servers: Server[] = [];
afterEach(async () => {
  await local.close();
  for (const server of servers.splice(0)) server.close();
});

let files = 0;
/** A snapshot in which these members were alive. */
function snapshotOf(
  members: readonly { readonly name: string; readonly address: string; readonly port: number }[],
): string {
  const path = join(folder, `${++files}.snapshot`);
  writeFileSync(path, members.map((one) => `alive: ${one.name} ${at(one as HearsayNode)}\n`).join(""));
  return path;
}

/** Free ports for members that start later. */
async function places(names: readonly string[]) {
  const nodes = await Promise.all(names.map((name) => local.start(name)));
  const found = nodes.map(({ name, address, port }) => ({ name, address, port }));
  await local.close();
  return found;
}

/** The failure detector soon forgets failed members: only the seeds or the snapshot can restore the pool. */
const forgetful: NodeOptions = {
  config: { probeIntervalMs: 200, probeTimeoutMs: 80, gossipIntervalMs: 20, reconnectIntervalMs: 0 },
};

const sees = (node: HearsayNode, count: number) =>
  node.members().filter(({ status }) => status === "alive").length === count;

describe("members known from a snapshot", () => {
  test("are found although they and this node have other members", async () => {
    const all = await places(["a", "b", "c", "d"]);
    const start = (i: number, snapshotPath?: string) =>
      local.start(all[i]!.name, {
        bind: at(all[i] as HearsayNode),
        ...forgetful,
        ...(snapshotPath ? { snapshotPath } : {}),
      });
    // Two separate pools of two members; one member remembers the members of the other pool.
    const a = await start(0, snapshotOf(all));
    const b = await start(1);
    await b.join([at(a)]);
    const c = await start(2);
    const d = await start(3);
    await d.join([at(c)]);
    await until(() => [a, b, c, d].every((node) => sees(node, 4)), "one pool");
  });

  test("are found although they had failed: the network may fail before the power", async () => {
    const [a, b] = await places(["a", "b"]);
    const path = snapshotOf([a!]);
    writeFileSync(path, `# failed: b ${at(b as HearsayNode)}\n`, { flag: "a" });
    const node = await local.start("a", { bind: at(a as HearsayNode), snapshotPath: path });
    await local.start("b", { bind: at(b as HearsayNode) });
    await until(() => sees(node, 2), "company");
  });

  test("that have left are not joined, even if they answer", async () => {
    const [a, b, hermit] = await places(["a", "b", "hermit"]);
    const seed = await local.start("b", { bind: at(b as HearsayNode) });
    const leaver = await local.start("hermit", { bind: at(hermit as HearsayNode), seeds: [at(seed)] });
    await until(() => sees(seed, 2), "company");
    await leaver.leave();
    await until(() => seed.member("hermit")?.status === "left", "the leave");
    let calls = 0;
    const server = createServer((socket) => {
      calls++;
      socket.destroy();
    });
    servers.push(server.listen(hermit!.port, hermit!.address));
    const path = snapshotOf([b!, hermit!]);
    const node = await local.start("a", { bind: at(a as HearsayNode), snapshotPath: path });
    await until(() => sees(node, 2), "company");
    const before = calls;
    await new Promise((resolve) => setTimeout(resolve, 2500));
    expect(calls - before).toBe(0);
  });
});

describe("user events of an absence", () => {
  /** A node that has seen one event, and lost the only other member, which comes back and sends two more. */
  async function lost(options: NodeOptions) {
    const [place] = await places(["pool"]);
    const bind = at(place as HearsayNode);
    const first = await local.start("pool", { bind });
    const node = await local.start("node", { ...forgetful, ...options, seeds: [bind] });
    const seen = eventsAt(node);
    await node.join([bind]);
    await until(() => sees(node, 2), "company");
    await first.userEvent("before");
    await until(() => seen.length === 1, "the event before");
    await first.close();
    await until(() => sees(node, 1), "isolation");
    const second = await local.start("pool", { bind });
    await second.userEvent("one");
    await second.userEvent("two");
    return { node, seen, second, bind };
  }

  test.each([
    ["by its seeds", {}],
    ["by seeds that are only tried when a pool was lost", { lazySeeds: true }],
    ["by reconnecting", { config: { ...forgetful.config, reconnectIntervalMs: 300 } }],
  ])("reach a node that comes back %s, each once", async (_, options) => {
    const { node, seen, second, bind } = await lost(options);
    await until(() => seen.length === 3, "the missed events");
    await node.join([bind], { replay: true });
    await second.userEvent("after");
    await until(() => seen.length === 4, "the event after");
    expect([...seen].sort()).toEqual(["after ", "before ", "one ", "two "]);
  });

  test('reach a node that starts again and joins with the replay "missed"', async () => {
    const snapshotPath = join(folder, `${++files}.snapshot`);
    const pool = await local.start("pool");
    const first = await local.start("node", { snapshotPath, seeds: [at(pool)] });
    const before = eventsAt(first);
    await until(() => sees(first, 2), "company");
    await pool.userEvent("before");
    await until(() => before.length === 1, "the event before");
    await first.close();
    await pool.userEvent("one");
    await pool.userEvent("two");
    const again = await local.start("node", { snapshotPath });
    const seen = eventsAt(again);
    await again.join([at(pool)], { replay: "missed" });
    await until(() => seen.length === 2, "the missed events");
    await again.join([at(pool)], { replay: "missed" });
    expect([...seen].sort()).toEqual(["one ", "two "]);
  });

  test('are not for a newcomer, also with the replay "missed"', async () => {
    const pool = await local.pool(["a", "b"] as const);
    await pool[0].userEvent("old");
    // Events that still wait to be sent would reach a new member by gossip.
    await until(() => pool.slice(0, 2).every((node) => node.stats().eventTime > 1 && node.stats().eventQueue === 0));
    const newcomer = await local.start("newcomer");
    const seen = eventsAt(newcomer);
    await newcomer.join([at(pool[0])], { replay: "missed" });
    await pool[0].userEvent("new");
    await until(() => seen.length > 0, "the new event");
    expect(seen).toEqual(["new "]);
  });
});
