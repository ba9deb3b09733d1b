/** A program without a logger learns that its leave has not handed over its data. */
import { createNode } from "hearsay";
import { expect, onTestFinished, test, vi } from "vitest";

async function pair(name: string) {
  const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emit.mockRestore());
  const node = await createNode({ name, bind: "127.0.0.1:0", broadcastTimeoutMs: 3000 });
  onTestFinished(() => node.close());
  const peer = await createNode({ name: `${name}-peer`, bind: "127.0.0.1:0", seeds: [`127.0.0.1:${node.port}`] });
  onTestFinished(() => peer.close());
  await peer.ready();
  return { node, peer, warnings: () => emit.mock.calls.filter(([text]) => String(text).includes(name)) };
}

test("a leave beside a member that has ended gives a process warning", async () => {
  const { node, peer, warnings } = await pair("abandoned");
  await peer.close();
  await node.counter("orders").add(1);
  await node.leave();
  expect(warnings()).toMatchObject([[expect.any(String), { code: "HEARSAY_NOT_HANDED_OVER" }]]);
});

test.each(["in turn", "together"])("members that all leave %s are quiet", async (order) => {
  const { node, peer, warnings } = await pair(order.replace(" ", "-"));
  await node.counter("orders").add(1);
  if (order === "in turn") await peer.leave();
  await Promise.all([node.leave(), peer.leave()]);
  expect(warnings()).toEqual([]);
});
