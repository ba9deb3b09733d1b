/** Requests and files that need longer on a thin link than the time limits of a handshake and of a chunk. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { recordingLogger } from "../../packages/node/src/testing/recording-logger.ts";
import { fullOnly } from "../tiers.ts";

const CHUNK_BYTES = 256 * 1024;

test.each([
  { peers: 1, requests: 1, bytes: 300_000 },
  { peers: 1, requests: 30, bytes: 10_000 },
  { peers: 4, requests: 1, bytes: 60_000 },
])(
  "the first $requests requests of $bytes bytes reach $peers peers at 256 kbit/s",
  async ({ peers, requests, bytes }) => {
    await using pool = await createTestPool(1 + peers);
    const [shop, ...offices] = pool.nodes;
    for (const office of offices) office.handle("report", () => "stored");
    pool.setLink(0, { bytesPerSecond: 32_000 });
    const replies = offices.flatMap(({ name }) =>
      Array.from({ length: requests }, () =>
        shop!.request(name, "report", new Uint8Array(bytes), { timeoutMs: 60_000 }),
      ),
    );
    expect(await pool.until(Promise.all(replies), "2m")).toEqual(replies.map(() => "stored"));
  },
);

/** Node 0 lacks a file that node 1 has published, and that all other nodes hold. */
async function poolWithFile(holders: number, chunks: number) {
  const { logger, lines } = recordingLogger();
  const publisher = { disk: { "/image": Buffer.alloc(chunks * CHUNK_BYTES, "0123456789a") } };
  const pool = await createTestPool({ disk: "memory", nodes: [{ logger }, publisher, ...Array(holders - 1).fill({})] });
  await pool.until(pool.nodes[1]!.publishFile("/image"));
  await pool.advance("2s");
  await pool.until(Promise.all(pool.nodes.slice(2).map((node) => node.fetchFile("image"))));
  await pool.advance("2s");
  const secondsOfFetch = async () => {
    const began = pool.now();
    await pool.until(pool.nodes[0]!.fetchFile("image"), "6m");
    return (pool.now() - began) / 1000;
  };
  return { pool, lines, secondsOfFetch, [Symbol.asyncDispose]: () => pool.close() };
}

test.each([
  { holders: 1, chunks: 3, bytesPerSecond: 4000 },
  ...fullOnly({ holders: 4, chunks: 4, bytesPerSecond: 32_000 }),
  { holders: 4, chunks: 8, bytesPerSecond: 32_000 },
  ...fullOnly({ holders: 8, chunks: 8, bytesPerSecond: 12_000 }),
])(
  "$chunks chunks of $holders holders take about the link's time at $bytesPerSecond bytes a second",
  async ({ holders, chunks, bytesPerSecond }) => {
    await using stand = await poolWithFile(holders, chunks);
    stand.pool.setLink(0, { bytesPerSecond });
    // One chunk may travel twice.
    const linkSeconds = ((chunks + 1) * CHUNK_BYTES) / bytesPerSecond;
    expect(await stand.secondsOfFetch()).toBeLessThan(1.2 * linkSeconds);
    expect(stand.lines.filter(({ message }) => message.includes("missing chunks"))).toEqual([]);
  },
);

test.each([1, 8])("a publisher's thin link does not delay %i chunks that other members hold", async (chunks) => {
  await using stand = await poolWithFile(3, chunks);
  stand.pool.setLink(1, { bytesPerSecond: 12_000 });
  expect(await stand.secondsOfFetch()).toBeLessThan(5);
});
