/** With a state file, a kill loses no change whose call has resolved. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const stateFile = "/data/state";

test.each(["reset", "expiry"])("additions after a counter's %s survive", async (ending) => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  const node = pool.nodes[0]!;
  await node.counter("today").add(100, ending === "expiry" ? { ttl: 25_000 } : {});
  await pool.advance("21s");
  if (ending === "reset") await node.counter("today").delete();
  await pool.advance("12s");
  await node.counter("today").add(1);
  await node.counter("orders").add(7);
  const next = await pool.restart(0);
  expect([next.counter("today").value(), next.counter("orders").value()]).toEqual([1n, 7n]);
  expect(next.health().reasons).toEqual([]);
});

test("additions survive if the counter of an earlier line expires while the node is off", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  await pool.nodes[0]!.counter("today").add(100, { ttl: 1000 });
  await pool.nodes[0]!.counter("orders").add(7);
  pool.crash(0);
  pool.setClock(0, "24h");
  expect((await pool.restart(0)).counter("orders").value()).toBe(7n);
});

test.each(["zone", "all"] as const)("writes, deletions and resets survive in the scope %s", async (scope) => {
  const member = { stateFile, tags: { zone: "eu" }, levels: {} };
  await using pool = await createTestPool({ disk: "memory", nodes: [member] });
  let node = pool.nodes[0]!;
  await pool.until(node.shared.set("session", "ann", { scope }));
  node = await pool.restart(0);
  await node.counter("orders", { scope }).add(100);
  await pool.until(node.saveState());
  await node.shared.set("maintenance", true, { scope });
  expect(await node.shared.delete("session", { scope })).toBe(true);
  await node.counter("orders", { scope }).delete();
  node = await pool.restart(0);
  expect(node.shared.entries("", { scope })).toMatchObject([{ key: "maintenance", value: true }]);
  expect(node.counter("orders", { scope }).value()).toBe(0n);
});

test("the keys of a member without a state file survive in the log of another member", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }, {}] });
  await pool.nodes[1]!.shared.set("price", 5);
  await pool.until(() => pool.nodes[0]!.shared.get("price") === 5);
  await pool.advance(1);
  pool.crash(1);
  expect((await pool.restart(0)).shared.get("price")).toBe(5);
});

test.each(["zone", "all"] as const)("another member's reset and additions survive in the log (%s)", async (scope) => {
  const inZone = { tags: { zone: "eu" }, levels: {} };
  await using pool = await createTestPool({ disk: "memory", nodes: [{ ...inZone, stateFile }, inZone] });
  const orders = (member: number) => pool.nodes[member]!.counter("orders", { scope });
  await pool.until(orders(0).add(100));
  await pool.until(() => orders(1).value() === 100n);
  await orders(1).delete();
  await orders(1).add(5);
  await pool.until(() => orders(0).value() === 5n);
  await pool.advance(1);
  pool.crash(1);
  await pool.restart(0);
  expect(orders(0).value()).toBe(5n);
});

test("the deletion of a key that has not arrived survives", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{}, { stateFile }] });
  pool.partition([0], [1]);
  await pool.nodes[0]!.shared.set("session", "ann");
  await pool.advance(100);
  expect(await pool.nodes[1]!.shared.delete("session")).toBe(false);
  pool.crash(1);
  pool.heal();
  await pool.restart(1);
  await pool.advance("10s");
  expect(pool.nodes.map((node) => node.shared.get("session"))).toEqual([undefined, undefined]);
});

// Each write has 80 kB in the log, so a save begins at the 53rd, and the log would be full at the 105th.
test.each([53, 54, 60, 400])("an import survives a kill after %i writes, and the log stays short", async (count) => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  const value = (i: number) => String(i).padEnd(60_000);
  for (let i = 0; i < count; i++) await pool.nodes[0]!.shared.set(`model/${i % 60}`, value(i));
  pool.crash(0);
  expect(pool.disk(0).read(`${stateFile}.keys`)!.length).toBeLessThan(9 * 2 ** 20);
  const next = await pool.restart(0);
  for (let i = Math.max(0, count - 60); i < count; i++) expect(next.shared.get(`model/${i % 60}`)).toBe(value(i));
});

test("an import in one turn that exceeds the log survives", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  const value = "x".repeat(60_000);
  await Promise.all(Array.from({ length: 300 }, (_, i) => pool.nodes[0]!.shared.set(`model/${i}`, value)));
  expect((await pool.restart(0)).shared.count()).toBe(300);
});

test("on a full disk, set and delete take effect and reject; the next call logs their changes", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  const { shared } = pool.nodes[0]!;
  await shared.set("session", "ann");
  pool.disk(0).isFull = true;
  const refusal = { code: "STATE_FILE", message: expect.stringMatching(/the disk is full; .* still applied/) };
  await expect(shared.set("price", 5)).rejects.toMatchObject(refusal);
  await expect(shared.delete("session")).rejects.toMatchObject(refusal);
  expect(shared.entries()).toMatchObject([{ key: "price" }]);
  expect(pool.nodes[0]!.health().reasons).toMatchObject([{ code: "state-file" }]);
  pool.disk(0).isFull = false;
  await shared.set("colour", "blue");
  expect((await pool.restart(0)).shared.entries()).toMatchObject([{ key: "colour" }, { key: "price" }]);
});

test("a start on a full disk appends to the torn log of the last run", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  const disk = pool.disk(0);
  await pool.nodes[0]!.shared.set("first", 1);
  pool.crash(0);
  disk.write(`${stateFile}.keys`, Buffer.concat([disk.read(`${stateFile}.keys`)!, Buffer.from("1c29")]));
  disk.isFull = true;
  const node = await pool.restart(0);
  disk.isFull = false;
  await node.shared.set("second", 2);
  expect((await pool.restart(0)).shared.entries()).toMatchObject([{ key: "first" }, { key: "second" }]);
});

test("a damaged line costs only its own keys, and the log is kept", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  for (const key of ["a", "b", "c"]) await pool.nodes[0]!.shared.set(key, 1);
  pool.crash(0);
  const log = pool.disk(0).read(`${stateFile}.keys`)!;
  log[log.length >> 1]! ^= 1;
  pool.disk(0).write(`${stateFile}.keys`, log);
  const next = await pool.restart(0);
  expect(next.shared.entries()).toMatchObject([{ key: "a" }, { key: "c" }]);
  expect(next.health().reasons).toMatchObject([{ message: expect.stringContaining('.keys" is corrupt') }]);
  expect(pool.disk(0).read(`${stateFile}.keys.damaged`)).toEqual(log);
});

test("keys whose log was removed are saved within a second", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  await pool.nodes[0]!.shared.set("price", 5);
  pool.disk(0).remove(`${stateFile}.keys`);
  await pool.advance(1100);
  expect((await pool.restart(0)).shared.get("price")).toBe(5);
});

test("logged keys survive a start with a clock that is a day behind", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile }] });
  // The write follows the start by more than `maxDriftMs`.
  await pool.advance("15m");
  await pool.nodes[0]!.shared.set("price", 5);
  pool.crash(0);
  pool.setClock(0, -86_400_000);
  expect((await pool.restart(0)).shared.get("price")).toBe(5);
});

test("a write after the correction of a fast clock beats the saved write from the future", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile, stateSaveIntervalMs: 3_600_000 }] });
  pool.setClock(0, 86_400_000);
  await pool.advance("5s");
  await pool.nodes[0]!.shared.set("price", 5);
  pool.setClock(0, 0);
  await pool.advance("5s");
  await pool.until(pool.nodes[0]!.shared.set("price", 6));
  expect((await pool.restart(0)).shared.get("price")).toBe(6);
});
