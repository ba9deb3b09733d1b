/** The metrics count the bytes of streams at both ends, separately from the bytes of long-lived connections. */
import { createNode, type HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";
import { loopback } from "../loopback.ts";

const BYTES = 50_000;
const options = { compression: false };
const counted = (node: HearsayNode, way: "sent" | "received") =>
  node.metrics().find(({ name }) => name === `hearsay_stream_${way}_bytes_total`)!.samples[0]!.value;

test("on sockets, a large value counts at its writer and at its reader", async () => {
  await using a = await createNode({ ...options, name: "a", bind: `${loopback}:0` });
  await using b = await createNode({ ...options, name: "b", bind: `${loopback}:0`, seeds: [`${loopback}:${a.port}`] });
  await b.ready();
  await a.shared.set("large", new Uint8Array(BYTES));
  await vi.waitFor(() => {
    expect(counted(b, "received")).toBeGreaterThan(BYTES);
    expect([counted(a, "sent"), counted(a, "received")]).toEqual([counted(b, "received"), counted(b, "sent")]);
  }, 20_000);
});

test("in the test pool, a large value counts, and a request does not", async () => {
  await using pool = await createTestPool({ nodes: [options, options] });
  const [a, b] = [pool.nodes[0]!, pool.nodes[1]!];
  b.handle("take", () => "");
  await pool.until(a.request(b.name, "take", new Uint8Array(BYTES)));
  expect(counted(a, "sent")).toBeLessThan(BYTES);
  await a.shared.set("large", new Uint8Array(BYTES));
  await pool.advance("3s");
  expect(counted(a, "sent")).toBeGreaterThan(BYTES);
  expect(counted(b, "received")).toBe(counted(a, "sent"));
});
