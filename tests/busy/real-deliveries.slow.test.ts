/** Blocking deliveries on a real event loop. A slow machine makes fewer deliveries in a turn, never more. */
import { createServer } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createNode } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";
import { expect, onTestFinished, test } from "vitest";

test("a closing Socket.IO server reports the calls that it has no time for", async () => {
  const a = await createNode({ name: "a", bind: "127.0.0.1:0" });
  const b = await createNode({ name: "b", bind: "127.0.0.1:0", seeds: [`127.0.0.1:${a.port}`] });
  onTestFinished(async () => void (await Promise.all([a.close(), b.close()])));
  const [sender, receiver] = [a, b].map((node) => new Server(createServer(), { adapter: createAdapter(node) }));
  const codes: string[] = [];
  let count = 0;
  receiver!.of("/").adapter.on("error", ({ code }) => codes.push(code));
  receiver!.on("work", () => ++count && Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50));
  for (let i = 0; i < 100; i++) sender!.serverSideEmit("work");
  while (count === 0) await nextTurn();
  await receiver!.close();
  expect(codes).toEqual(["CLOSED"]);
});
