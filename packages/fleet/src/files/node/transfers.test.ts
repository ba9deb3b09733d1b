/** The bytes that a download moves, and their way, between whole nodes in virtual time. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const chunkBytes = 256 * 1024;
/** Each number is a chunk that is filled with it. */
const imageOf = (...chunks: number[]) => Buffer.concat(chunks.map((byte) => Buffer.alloc(chunkBytes, byte)));

async function stand(options: object = {}) {
  const node = { files: { folder: "/files", ...options } };
  const pool = await createTestPool({ nodes: [node, node], disk: "memory" });
  const receiver = () => pool.nodes[1] as HearsayNode;
  const publish = async (version: string, image: Buffer) => {
    pool.disk(0).write("/image", image);
    await pool.until(pool.nodes[0]!.publishFile("/image", { version }));
  };
  const received = () =>
    receiver()
      .metrics()
      .find(({ name }) => name === "hearsay_connection_received_bytes_total")!.samples[0]!.value;
  /** Returns the path of the copy, and the number of chunks that have come over the connection. */
  const fetch = async (version: string, image: Buffer) => {
    const before = received();
    const { path = "" } = await pool.until(receiver().fetchFile("image", { version }));
    expect(image.equals(pool.disk(1).read(path)!)).toBe(true);
    return { path, moved: Math.floor((received() - before) / chunkBytes) };
  };
  const transfer = (version: string, image: Buffer) => publish(version, image).then(() => fetch(version, image));
  return { fetch, pool, publish, receiver, transfer };
}

test("chunks of other versions are not fetched, wherever they are and however often", async () => {
  const { transfer } = await stand();
  expect((await transfer("1", imageOf(1, 2, 3, 4))).moved).toBe(4);
  expect((await transfer("2", imageOf(5, 1, 2, 2, 6))).moved).toBe(2);
  expect((await transfer("3", imageOf(6, 4))).moved).toBe(0);
});

test.each([
  ["damaged", 2],
  ["cut", 3],
  ["deleted", 4],
])("what is %s in another version is fetched", async (fault, moved) => {
  const { pool, transfer } = await stand();
  const { path } = await transfer("1", imageOf(1, 2, 3));
  if (fault === "deleted") pool.disk(1).remove(path);
  else pool.disk(1).write(path, fault === "cut" ? imageOf(1) : imageOf(1, 9, 3));
  expect((await transfer("2", imageOf(1, 2, 3, 4))).moved).toBe(moved);
});

test("a download that has all chunks at a restart is finished without a peer", async () => {
  const { fetch, pool, transfer } = await stand();
  const image = imageOf(1, 2);
  const { path } = await transfer("1", image);
  pool.crash(1);
  pool.disk(1).remove(path);
  pool.disk(1).write(path.replace(".data", ".part"), image);
  pool.disk(1).write(path.replace(".data", ".have"), Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1));
  await pool.restart(1);
  expect((await fetch("1", image)).moved).toBe(0);
});

test("a download goes on after its connection has ended with the publisher's process", async () => {
  const { fetch, pool, publish, receiver } = await stand({ uploadRate: 4 * chunkBytes });
  const image = imageOf(1, 2, 3, 4, 5, 6, 7, 8);
  await publish("1", image);
  let bytes = 0;
  receiver().on("file-progress", (file) => (bytes = file.bytes));
  const fetching = receiver().fetchFile("image");
  await pool.until(() => bytes > 0);
  await pool.restart(0);
  expect(bytes).toBeLessThan(image.length);
  // A lost request does not wait for its time limit of 30 s.
  await pool.until(fetching, "15s");
  expect((await fetch("1", image)).moved).toBe(0);
});
