/** Changes of the encryption keys of all zones. */

import { SignedKeyRequests } from "@hearsay/features/identity/protocol/signed-key-requests";
import { expect, onTestFinished, test, vi } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions, TestPool } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

const [old, next] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
const [oldName, nextName] = [old, next].map((key) => key.toString("base64")) as [string, string];
const all = { scope: "all" } as const;

const nodesOf = (zone: string, count: number, options: TestNodeOptions = {}): TestNodeOptions[] =>
  Array.from({ length: count }, (_, i) => ({
    name: `${zone}-${i}`,
    tags: { zone },
    levels: { bridges: 1 },
    keys: [old],
    ...options,
  }));

/** Starts the zones, and returns a member that is no bridge. */
async function startZones(nodes: readonly TestNodeOptions[]): Promise<[TestPool, HearsayNode]> {
  const pool = await createTestPool({ nodes });
  await pool.advance("15s");
  const isBridge = await pool.until(Promise.all(pool.nodes.map(async (node) => (await node.zones()).isBridge)));
  return [pool, pool.nodes[isBridge.indexOf(false)]!];
}

test("a member that is no bridge changes the keys of all zones, and repeats each step", async () => {
  const [pool, node] = await startZones([...nodesOf("eu", 3), ...nodesOf("us", 2), ...nodesOf("as", 2)]);
  const complete = { ok: true, error: "", nodes: 7, responses: 7 };
  const refusal = (problem: string) => ({ code: "ZONES_NOT_READY", message: `no key was changed: ${problem}` });
  const lacking = "2 of 2 members did not report the key; install it first";
  await expect(pool.until(node.keys.use(next, all))).rejects.toMatchObject(
    refusal(`eu: 3 of 3 members did not report the key; install it first; as: ${lacking}; us: ${lacking}`),
  );
  for (const operation of ["install", "install", "use", "use"] as const)
    expect(await pool.until(node.keys[operation](next, all))).toMatchObject(complete);

  // One zone goes back to the old key.
  const us = pool.nodes.find(({ name }) => name === "us-1")!;
  await pool.until(us.keys.use(old));
  await expect(pool.until(node.keys.remove(old, all))).rejects.toMatchObject(
    refusal("us: 2 of 2 members are still encrypting with the key; switch to another key first"),
  );
  expect((await pool.until(us.keys.list(all))).primaryKeys).toEqual({ [nextName]: 5, [oldName]: 2 });
  // Calls of one node run one after another.
  const changes = [node.keys.use(next, all), node.keys.remove(old, all), node.keys.remove(old, all)];
  for (const result of await pool.until(Promise.all(changes))) expect(result).toMatchObject(complete);

  const counts = (zone: string, nodes: number) => ({ zone, ok: true, error: "", nodes, responses: nodes, errors: 0 });
  expect(await pool.until(node.keys.list(all))).toMatchObject({
    ...complete,
    keys: { [nextName]: 7 },
    primaryKeys: { [nextName]: 7 },
    zones: [counts("eu", 3), counts("as", 2), counts("us", 2)],
  });
});

test("with enforce, bridges obey signed requests only", async () => {
  const enforce = { signedClaims: "enforce" } as const;
  const [pool, node] = await startZones([...nodesOf("eu", 3, enforce), ...nodesOf("us", 2, enforce)]);
  expect(await pool.until(node.keys.install(next, all))).toMatchObject({ ok: true, nodes: 5 });
  const sign = vi.spyOn(SignedKeyRequests.prototype, "sign").mockReturnValue(new Uint8Array(64));
  onTestFinished(() => sign.mockRestore());
  await expect(pool.until(node.keys.list(all))).rejects.toThrow("only accepts key requests signed by a live member");
});

test("nothing is changed while a zone cannot be reached, is not encrypted, or a member does not answer", async () => {
  const plain = { verifyIncoming: false, verifyOutgoing: false };
  const [pool, node] = await startZones([...nodesOf("eu", 3), ...nodesOf("us", 2), ...nodesOf("lab", 1, plain)]);
  const notReady = (message: string) => ({ code: "ZONES_NOT_READY", message: expect.stringContaining(message) });
  const install = () => pool.until(node.keys.install(next, all), "5m");
  await expect(install()).rejects.toMatchObject(notReady("lab: its bridges do not use encryption"));
  const lab = pool.nodes[5]!;
  await expect(lab.keys.install(next, all)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  await pool.until(lab.leave());
  await pool.advance("6s");

  // A member that does not answer still counts as alive for some seconds.
  pool.partition([4]);
  await expect(install()).rejects.toMatchObject(notReady("us: 1/2 nodes reported success; no answer from us-1"));
  pool.heal();
  pool.crash(3);
  pool.crash(4);
  await pool.advance("2s");
  await expect(install()).rejects.toMatchObject(notReady("no key was changed: us: cannot be reached"));
  const listed = await pool.until(node.keys.list(all));
  expect(listed).toMatchObject({
    ok: false,
    error: "complete in eu; not complete in us (cannot be reached)",
    nodes: 3,
  });
  expect(listed.keys).toEqual({ [oldName]: 3 });
});

test("the result names the zone whose bridge fails during the change, and the step can be repeated", async () => {
  const [pool, node] = await startZones([...nodesOf("eu", 2), ...nodesOf("us", 3)]);
  const installing = node.keys.install(next, all);
  await pool.advance("20ms");
  pool.crash(2);
  const error = "complete in eu; not complete in us (no answer)";
  expect(await pool.until(installing)).toMatchObject({ ok: false, error, nodes: 2 });
  await pool.advance("5s");
  expect(await pool.until(node.keys.install(next, all))).toMatchObject({ ok: true, nodes: 4 });
  expect((await pool.until(node.keys.list(all))).keys).toEqual({ [oldName]: 4, [nextName]: 4 });
});

test("a zone that knows no other one, and a node without zones, refuse", async () => {
  const [pool, node] = await startZones(nodesOf("eu", 2));
  await expect(pool.until(node.keys.install(next, all))).rejects.toMatchObject({
    code: "ZONES_NOT_READY",
    message: expect.stringContaining("have not discovered another zone yet"),
  });
  await expect(node.keys.install(next, { scope: "region" as "all" })).rejects.toMatchObject({ code: "BAD_OPTION" });
  const [alone] = (await createTestPool({ nodes: [{ keys: [old] }] })).nodes as [HearsayNode];
  await expect(alone.keys.install(next, all)).rejects.toMatchObject({ code: "UNSUPPORTED" });
});

test("a list and a removal count the devices of other zones", async () => {
  const [pool, node] = await startZones([
    ...nodesOf("eu", 2),
    ...nodesOf("us", 1, { devices: true }),
    ...nodesOf("as", 1),
  ]);
  onTestFinished(() => pool.close());
  await pool.addDevice({ keys: [old], periodMs: 20_000, awakeMs: 5000, power: "battery" });
  await pool.advance("1s");
  const keys = { [oldName]: 1 };
  const incomplete = [expect.stringContaining("us: gateway us-0 needs another")];
  expect((await pool.until(node.keys.list(all))).devices).toEqual({ keys, incomplete });
  await pool.advance("40s");
  for (const operation of ["install", "use"] as const) await pool.until(node.keys[operation](next, all));
  await expect(pool.until(node.keys.remove(old, all))).rejects.toMatchObject({
    code: "KEY_IN_USE",
    message: expect.stringContaining("us: 1 device last checked in with this key"),
  });
  expect((await pool.until(node.keys.remove(old, { ...all, force: true }))).devices).toEqual({ keys, incomplete: [] });
});
