/** The writes that precede a message: which ones, on which ways, and at what cost (docs/start/guarantees.md#writes-and-messages). */
import type { HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { expressStore } from "hearsay/rate-limit";
import { createTestPool, type TestPool } from "hearsay/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ConnectionTable } from "../../packages/mesh/src/connections/connection-table.ts";

/** The first node writes. Each node replies to the request "read" with the length of a shared key's value. */
async function poolOf(size: number, prepare?: (pool: TestPool) => void) {
  const pool = await createTestPool(size);
  onTestFinished(() => pool.close());
  for (const node of pool.nodes) node.handle("read", ([key]: [string]) => node.shared.get<string>(key)?.length ?? null);
  prepare?.(pool);
  await pool.advance("10s");
  const [writer, reader] = pool.nodes as [HearsayNode, HearsayNode];
  const read = (key: string, load?: Uint8Array) => writer.request<number | null>(reader.name, "read", [key, load]);
  const writeAndRead = async (key: string, length: number) => {
    await writer.shared.set(key, "x".repeat(length));
    return pool.until(read(key));
  };
  return { pool, writer, reader, read, writeAndRead };
}

/** Counts the frames with writes or a clock from now on. */
function watchLeadingFrames() {
  const spy = vi.spyOn(ConnectionTable.prototype, "sendLeading");
  onTestFinished(() => spy.mockRestore());
  return spy;
}

describe("a request follows", () => {
  test("a value of the largest size", async () => {
    const { writeAndRead } = await poolOf(3);
    expect(await writeAndRead("k".repeat(255), 65_500)).toBe(65_500);
  });

  test("the latest 64 KiB of many writes", async () => {
    const { pool, writer, read } = await poolOf(3);
    for (let i = 0; i < 2000; i++) await writer.shared.set(`key/${String(i).padStart(4)}`, "x".repeat(90));
    expect(await pool.until(read(`key/${2000 - 640}`))).toBe(90);
  });

  test("its writes if it is large, and small frames wait", async () => {
    const { pool, writer, read } = await poolOf(3);
    const backlog = Array.from({ length: 20 }, () => read("other", new Uint8Array(60_000)));
    await Promise.resolve();
    await writer.shared.set("key", "new");
    const [length] = await pool.until(Promise.all([read("key", new Uint8Array(70_000)), ...backlog]));
    expect(length).toBe(3);
  });

  test("a write that was made during a short outage", async () => {
    const { pool, writer, read, writeAndRead } = await poolOf(4);
    await writeAndRead("key", 1);
    pool.partition([0]);
    await writer.shared.set("key", "new");
    await pool.advance(2500);
    pool.heal();
    expect(await pool.until(read("key"))).toBe(3);
  });

  test("the deletion of a key that only the receiver has", async () => {
    const { pool, writer, reader, read, writeAndRead } = await poolOf(3);
    await writeAndRead("other", 1);
    await reader.shared.set("session", "open");
    await pool.advance(2);
    expect(await writer.shared.delete("session")).toBe(false);
    expect(await pool.until(read("session"))).toBe(null);
  });

  test("the last of many additions, and the deletion of a counter", async () => {
    const { pool, writer, reader } = await poolOf(5);
    reader.handle("total", () => Number(reader.counter("calls").value()));
    for (let i = 0; i < 10_000; i++) await writer.counter("calls").add();
    expect(await pool.until(writer.request(reader.name, "total", null))).toBe(10_000);
    await writer.counter("calls").delete();
    expect(await pool.until(writer.request(reader.name, "total", null))).toBe(0);
  });

  test("large values to a peer that is paused, and then slow", async () => {
    const { pool, writer, read } = await poolOf(3);
    pool.pause(1, 800);
    pool.setTurn(1, 300);
    const reads: Promise<number | null>[] = [];
    for (let i = 0; i < 30; i++) {
      await writer.shared.set(`job/${i}`, "x".repeat(40_000));
      reads.push(read(`job/${i}`));
      await pool.advance(100);
    }
    expect(await pool.until(Promise.all(reads))).toEqual(reads.map(() => 40_000));
  });
});

test("the other members get a write at once that has come ahead to their parent", async () => {
  const { pool, writer } = await poolOf(12);
  const [neighbours, others] = [pool.nodes.slice(1, 9), pool.nodes.slice(9)];
  for (let i = 0; i < 20; i++) {
    await writer.shared.set(`key/${i}`, "x");
    await pool.until(Promise.all(neighbours.map(({ name }) => writer.request(name, "read", [`key/${i}`]))));
    await pool.advance(100);
    expect(others.map(({ shared }) => shared.get(`key/${i}`))).toEqual(["x", "x", "x"]);
  }
});

test("a channel's message follows its writes through a third member, and after a long cut", async () => {
  const { pool, writer, reader } = await poolOf(4);
  const seen: boolean[] = [];
  for (const node of pool.nodes.slice(1))
    void (async () => {
      for await (const { value } of node.channel<string>("news").subscribe())
        if (node === reader) seen.push(node.shared.get(value) !== undefined);
    })().catch(() => {});
  const announce = async (key: string, length: number) => {
    await writer.shared.set(key, "x".repeat(length));
    writer
      .channel("news")
      .publish(key)
      .catch(() => {});
  };
  await pool.advance("2s");
  pool.cut(0, 1);
  for (let i = 0; i < 20; i++) {
    await announce(`cut/${i}`, 20_000);
    await pool.advance(1000);
  }
  pool.heal();
  for (let i = 0; i < 10; i++) {
    await announce(`healed/${i}`, 100);
    await pool.advance(100);
  }
  await pool.until(() => seen.length === 30);
  expect(seen).not.toContain(false);
});

describe("with unequal clocks", () => {
  test.each([1, 2])("a write survives the deletion of an absent key, %i requests earlier", async (hops) => {
    const { pool, writer } = await poolOf(3, (pool) => pool.setClock(hops, 300));
    for (const [i, node] of pool.nodes.entries())
      node.handle("run", async () => {
        if (i < hops) return node.request(pool.nodes[i + 1]!.name, "run", null);
        await node.shared.set("result", "running");
        return node.shared.set("result", "done");
      });
    await writer.shared.delete("result");
    await pool.until(writer.request(pool.nodes[1]!.name, "run", null));
    await pool.advance("5s");
    expect(pool.nodes.map(({ shared }) => shared.get("result"))).toEqual(["done", "done", "done"]);
  });

  test("a deletion still removes a login on its way, although a message follows the deletion", async () => {
    const { pool, writer, reader, read } = await poolOf(3, (pool) => pool.setClock(1, 300));
    await reader.shared.set("session", "open");
    await writer.shared.delete("session");
    await pool.until(read("session"));
    await pool.advance("5s");
    expect(pool.nodes.map(({ shared }) => shared.get("session"))).toEqual([undefined, undefined, undefined]);
  });

  test("a clock from the far future is not adopted", async () => {
    const { pool, reader, writeAndRead } = await poolOf(3, (pool) => pool.setClock(0, 3_600_000));
    expect(await writeAndRead("key", 1)).toBe(null);
    await reader.shared.set("later", 1);
    await pool.advance("2s");
    expect(pool.nodes[2]!.shared.get("later")).toBe(1);
  });
});

describe("the budget", () => {
  /** The waits of requests about something else, each of which follows a rewrite. */
  async function waitsBeside(
    stand: Awaited<ReturnType<typeof poolOf>>,
    length: number,
    everyMs: number,
    count: number,
  ) {
    const { pool, writer, read } = stand;
    const waits: Promise<number>[] = [];
    for (let i = 0; i < count; i++) {
      await writer.shared.set("positions", String(i).padEnd(length));
      const began = pool.now();
      waits.push(read("other").then(() => pool.now() - began));
      await pool.advance(everyMs);
    }
    return (await pool.until(Promise.all(waits))).sort((a, b) => a - b);
  }

  test.each([
    { bytesPerSecond: 32_000, delayMs: 20, length: 2000 },
    { bytesPerSecond: 125_000, delayMs: 0, length: 10_000 },
  ])("leaves room for requests at $bytesPerSecond bytes a second and $delayMs ms", async ({ length, ...link }) => {
    const waits = await waitsBeside(await poolOf(3, (pool) => pool.setLink(1, link)), length, 50, 400);
    expect(waits[0.95 * waits.length]).toBeLessThan(1000);
  });

  test("lasts as long as a near link is thin", async () => {
    const stand = await poolOf(3, (pool) => pool.setLink(1, { bytesPerSecond: 125_000 }));
    const waitsBesideBursts = async (count: number) => {
      const waits: number[] = [];
      for (let i = 0; i < count; i++) {
        for (let key = 0; key < 8; key++) await stand.writer.shared.set(`tile/${key}`, String(i).padEnd(8000));
        waits.push(...(await waitsBeside(stand, 1, 2000, 1)));
      }
      return waits;
    };
    const [first] = await waitsBesideBursts(1);
    expect(first).toBeGreaterThan(400);
    expect(Math.max(...(await waitsBesideBursts(75)))).toBeLessThan(250);

    stand.pool.setLink(1, {});
    await stand.pool.advance("2m");
    expect(await stand.writeAndRead("map", 50_000)).toBe(50_000);
  });

  test("keeps a large value from delaying the requests to a distant peer", async () => {
    const stand = await poolOf(3, (pool) => pool.setLink(1, { bytesPerSecond: 16_000, delayMs: 20 }));
    expect(await stand.writeAndRead("map", 50_000)).toBe(null);
    await stand.pool.until(() => stand.reader.shared.get("map") !== undefined);
  });

  test("grows on a distant link that is quick", async () => {
    const { writeAndRead } = await poolOf(3, (pool) => pool.setLink(1, { delayMs: 20 }));
    const lengths = [...Array(40).fill(3000), 10_000, 60_000, 60_000, 60_000];
    for (const [i, length] of lengths.entries()) expect(await writeAndRead(`key/${i}`, length)).toBe(length);
  });
});

describe("nothing precedes", () => {
  test("the messages of a pool without recent writes", async () => {
    const { pool, writer, read } = await poolOf(3);
    const frames = watchLeadingFrames();
    for (const node of pool.nodes) node.channel("news").subscribe();
    const talk = async () => {
      await pool.until(read("key"));
      await pool.until(writer.channel("news").publish(1));
    };
    await talk();
    await Promise.all([writer.shared.set("key", 1), writer.state.set("key", 1), writer.counter("calls").add()]);
    await pool.advance("301s");
    await talk();
    expect(frames).not.toHaveBeenCalled();
  });

  test("the calls of the cache and of rate limits", async () => {
    const pool = await createTestPool(3);
    onTestFinished(() => pool.close());
    const caches = pool.nodes.map((node) => createCache<number>(node, { name: "pages", maxBytes: 1_000_000 }));
    const stores = pool.nodes.map((node) => expressStore(node));
    for (const store of stores) store.init({ windowMs: 60_000 });
    await pool.advance("10s");
    const frames = watchLeadingFrames();
    for (let i = 0; i < 20; i++) {
      for (const node of pool.nodes) await node.shared.set(`${node.name}/${i}`, i);
      await pool.until(caches[0]!.set(`page/${i}`, i));
      expect(await pool.until(caches[1]!.get(`page/${i}`))).toBe(i);
      for (const [place, store] of stores.entries())
        expect((await pool.until(store.increment(`client/${i}`))).totalHits).toBe(place + 1);
    }
    expect(frames).not.toHaveBeenCalled();
  });
});
