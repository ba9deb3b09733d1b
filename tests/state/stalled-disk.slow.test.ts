/** A member whose disk stalls keeps running, and keeps the promises of its state file. */
import type { Disk, DiskFile } from "@hearsay/node/disk/disk";
import type { NodeOptions } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { ReplicatedState } from "../../packages/features/src/state/protocol/replicated-state.ts";
import { MemoryDisk } from "../../packages/hearsay/src/test-pool/memory-disk.ts";

const stateFile = "/data/state";
const inZone = { tags: { zone: "eu" }, levels: {} };

/** Starts a pool, and watches the calls to the files of the state. */
async function watchedPool(nodes: NodeOptions[]) {
  const seen = { blocking: [] as string[], waiting: 0, mostWaiting: 0, renamed: [] as string[] };
  let stall: Promise<void> | undefined;
  let delay: (() => Promise<unknown>) | undefined;

  function delayed<T extends object>(calls: T): T {
    const wrap =
      (name: string, call: (...args: unknown[]) => Promise<unknown>) =>
      async (...args: unknown[]) => {
        seen.mostWaiting = Math.max(seen.mostWaiting, ++seen.waiting);
        await (stall ?? delay?.());
        seen.waiting--;
        if (name === "rename") seen.renamed.push(String(args[1]));
        const result = await call(...args);
        return name === "open" ? delayed(result as DiskFile) : result;
      };
    const entries = Object.entries(calls).filter(([, call]) => typeof call === "function");
    return Object.fromEntries(entries.map(([name, call]) => [name, wrap(name, call)])) as T;
  }

  const { mount } = MemoryDisk.prototype;
  const mounts = vi.spyOn(MemoryDisk.prototype, "mount").mockImplementation(function (this: MemoryDisk, ...args) {
    const disk = mount.apply(this, args);
    const sync = new Proxy(disk.sync, {
      get(calls, name: keyof Disk["sync"]) {
        seen.blocking.push(name);
        return calls[name];
      },
    });
    return { ...delayed(disk), sync };
  });
  const pool = await createTestPool({ disk: "memory", nodes });
  let resume = () => {};
  onTestFinished(async () => {
    resume();
    delay = undefined;
    mounts.mockRestore();
    await pool.close();
  });
  return {
    pool,
    seen,
    /** Stalls all disks. Returns the function that ends the stall. */
    stallDisks() {
      stall = new Promise((resolve) => {
        resume = () => {
          stall = undefined;
          resolve();
        };
      });
      return resume;
    },
    slowDown(ms: number) {
      delay = () => pool.advance(ms);
    },
  };
}

/** Records how a call ends. */
function outcomeOf(call: Promise<unknown>): { state: unknown } {
  const outcome = { state: "pending" as unknown };
  call.then(
    () => Object.assign(outcome, { state: "resolved" }),
    (error: unknown) => Object.assign(outcome, { state: error }),
  );
  return outcome;
}

test("from its start to its close, a node makes no blocking call", async () => {
  const { pool, seen } = await watchedPool([{ ...inZone, stateFile }, inZone]);
  for (const scope of ["zone", "all"] as const)
    for (const node of pool.nodes) {
      await pool.until(Promise.all([node.shared.set(node.name, 1, { scope }), node.counter("n", { scope }).add()]));
      await pool.advance("11s");
    }
  pool.disk(0).remove(`${stateFile}.log`);
  pool.disk(0).remove(`${stateFile}.keys`);
  await pool.advance("11s");
  await pool.until(pool.nodes[0]!.close());
  expect(seen.blocking).toEqual([]);
});

test("during a stall, a member reads new data, occupies two threads, and resolves its calls afterwards", async () => {
  const { pool, seen, stallDisks } = await watchedPool([{ ...inZone, stateFile }, inZone]);
  const [server, admin] = [pool.nodes[0]!, pool.nodes[1]!];
  await pool.until(server.shared.set("first", 1, { scope: "all" }));
  const resume = stallDisks();
  seen.mostWaiting = 0;
  const calls: { state: unknown }[] = [outcomeOf(server.saveState())];
  for (let i = 0; i < 25; i++) {
    for (const scope of ["zone", "all"] as const) {
      await admin.shared.set("flag", i, { scope });
      calls.push(outcomeOf(server.shared.set("own", i, { scope })), outcomeOf(server.counter("n", { scope }).add()));
    }
    await admin.counter("hits").add();
    await pool.advance("1s");
    expect([server.shared.get("flag"), admin.shared.get("own")]).toEqual([i, i]);
  }
  expect(server.counter("hits").value()).toBe(25n);
  expect(new Set(calls.map(({ state }) => state))).toEqual(new Set(["pending"]));
  expect(seen.mostWaiting).toBe(2);
  resume();
  await pool.advance(1);
  expect(new Set(calls.map(({ state }) => state))).toEqual(new Set(["resolved"]));
  expect(server.health().reasons).toEqual([]);
  pool.crash(1);
  const next = await pool.restart(0);
  expect([next.shared.get("flag"), next.shared.get("own"), next.counter("n").value()]).toEqual([24, 24, 25n]);
});

test("after 30 s of a stall, calls reject, health names the cause, and peers get the additions", async () => {
  const { pool, stallDisks } = await watchedPool([{ stateFile }, {}]);
  const [server, peer] = [pool.nodes[0]!, pool.nodes[1]!];
  const resume = stallDisks();
  const first = outcomeOf(server.counter("n").add());
  await pool.advance("29s");
  expect(first.state).toBe("pending");
  await pool.advance("6s");
  const message = expect.stringMatching(/has not completed a write for 30 s; .* still applied/);
  expect(first.state).toMatchObject({ code: "STATE_FILE", message });
  expect(server.health().reasons).toMatchObject([{ code: "state-file" }]);
  expect(peer.counter("n").value()).toBe(1n);
  const second = outcomeOf(server.shared.set("price", 5));
  await pool.advance(1);
  expect(second.state).toMatchObject({ code: "STATE_FILE", message });
  resume();
  await pool.advance("11s");
  expect(server.health().reasons).toEqual([]);
  pool.crash(1);
  const next = await pool.restart(0);
  expect([next.counter("n").value(), next.shared.get("price")]).toEqual([1n, 5]);
});

test.each([{}, { signedClaims: "enforce" as const }])(
  "peers get an addition when the log has it (%o)",
  async (options) => {
    const { pool, stallDisks } = await watchedPool([{ ...options, stateFile }, options]);
    const [server, peer] = [pool.nodes[0]!, pool.nodes[1]!];
    await pool.until(server.counter("n").add());
    const resume = stallDisks();
    void server.counter("n").add(10);
    await pool.advance("10s");
    expect([server.counter("n").value(), peer.counter("n").value()]).toEqual([11n, 1n]);
    resume();
    await pool.advance(150);
    expect(peer.counter("n").value()).toBe(11n);
  },
);

test("on a slow disk, a counter that never rests spreads, also to a newcomer, and never ahead of the log", async () => {
  const { pool, slowDown } = await watchedPool([{ stateFile }, {}]);
  const server = pool.nodes[0]!;
  const logged = () => Number(/"n",(\d+),[^\n]*\n$/.exec(String(pool.disk(0).read(`${stateFile}.log`)))?.[1] ?? 0);
  slowDown(20);
  for (let i = 0; i < 600; i++) {
    void server.counter("n").add();
    if (i === 200) void pool.add({});
    await pool.advance(10);
    for (const peer of pool.nodes.slice(1)) expect(peer.counter("n").value()).toBeLessThanOrEqual(logged());
  }
  expect(pool.nodes.map((node) => node.counter("n").value() > 400n)).toEqual([true, true, true]);
  expect(pool.nodes[2]!.health().reasons).toEqual([]);
});

test("a member whose disk stalls hands its additions over when it leaves", async () => {
  const { pool, stallDisks } = await watchedPool([{ stateFile }, {}]);
  stallDisks();
  const adding = outcomeOf(pool.nodes[0]!.counter("n").add(7));
  await pool.until(pool.nodes[0]!.leave());
  expect(pool.nodes[1]!.counter("n").value()).toBe(7n);
  expect(adding.state).toMatchObject({ code: "STATE_FILE" });
});

test.each([
  ["key", "zone"],
  ["counter", "zone"],
  ["key", "all"],
  ["counter", "all"],
] as const)("an heir confirms a leaver's %s only when its log has it (%s)", async (kind, scope) => {
  const { pool, stallDisks } = await watchedPool([{ ...inZone, stateFile }, inZone]);
  const leaver = pool.nodes[1]!;
  await pool.until(pool.nodes[0]!.shared.set("first", 1, { scope }));
  await pool.advance("2s");
  const resume = stallDisks();
  await (kind === "key" ? leaver.shared.set("n", 7, { scope }) : leaver.counter("n", { scope }).add(7));
  const closing = outcomeOf(leaver.leave());
  await pool.advance("3s");
  expect(closing.state).toBe("pending");
  resume();
  await pool.until(() => closing.state === "resolved");
  const next = await pool.restart(0);
  expect(kind === "key" ? next.shared.get("n", { scope }) : Number(next.counter("n", { scope }).value())).toBe(7);
});

test("small changes sync the logs of a large state file, and survive a power cut", async () => {
  const { pool, seen } = await watchedPool([{ stateFile }, {}]);
  const [server, peer] = [pool.nodes[0]!, pool.nodes[1]!];
  for (let i = 0; i < 10; i++) await peer.shared.set(`page/${i}`, "x".repeat(20_000));
  await pool.advance("30s");
  await pool.until(server.saveState());
  seen.renamed.length = 0;
  for (let i = 0; i < 6; i++) {
    await Promise.all([server.counter("n").add(), peer.counter("n").add(10), peer.shared.set("flag", i)]);
    await pool.advance("12s");
  }
  expect(seen.renamed).toEqual([]);
  pool.crash(1);
  pool.crash(0, { powerCut: true });
  const next = await pool.restart(0);
  expect([next.counter("n").value(), next.shared.get("flag"), next.shared.count()]).toEqual([66n, 5, 11]);
});

test("logs that have outgrown the state file cause a save", async () => {
  const { pool } = await watchedPool([{ stateFile }, {}]);
  for (let i = 0; i < 100; i++) {
    await pool.nodes[1]!.counter("n").add();
    await pool.advance("1s");
  }
  await pool.advance("10s");
  expect(String(pool.disk(0).read(stateFile))).toMatch(/"n",(9\d|100),/);
  for (let i = 0; i < 100; i++) await pool.nodes[0]!.shared.set("flag", i);
  await pool.advance("10s");
  expect(pool.disk(0).read(`${stateFile}.keys`)!.length).toBeLessThan(100);
});

test("after a start on a full disk, an addition causes no save, and resolves as soon as the log has room", async () => {
  const { pool } = await watchedPool([{ stateFile }]);
  await pool.nodes[0]!.counter("n").add();
  pool.disk(0).isFull = true;
  const node = await pool.restart(0);
  const saves = vi.spyOn(ReplicatedState.prototype, "saveShared");
  onTestFinished(() => saves.mockRestore());
  for (let i = 0; i < 5; i++) await expect(node.counter("n").add()).rejects.toMatchObject({ code: "STATE_FILE" });
  pool.disk(0).isFull = false;
  await node.counter("n").add();
  expect(saves).not.toHaveBeenCalled();
  expect((await pool.restart(0)).counter("n").value()).toBe(7n);
});

test("an addition precedes a request only once the log has it", async () => {
  const { pool, stallDisks } = await watchedPool([{ stateFile }, {}]);
  const [gateway, billing] = [pool.nodes[0]!, pool.nodes[1]!];
  billing.handle("total", () => Number(billing.counter("usage").value()));
  const total = () => pool.until(gateway.request(billing.name, "total", null));
  await pool.until(gateway.counter("usage").add());
  const resume = stallDisks();
  const added = gateway.counter("usage").add();
  expect(await total()).toBe(1);
  resume();
  await pool.until(added);
  expect(await total()).toBe(2);
});
