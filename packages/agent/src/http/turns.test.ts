/** Many or slow HTTP clients delay neither gossip nor the end of the agent. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterEach, expect, test, vi } from "vitest";
import { examples } from "../../test/examples.ts";
import { HttpTest, TOKEN } from "../../test/http-server.ts";
import { mostInOneTurn, work } from "../../test/turns.ts";

afterEach(() => vi.useRealTimers());

const REQUEST = `GET /v1/members HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer ${TOKEN}\r\n\r\n`;

test("requests that arrive at once are answered for 5 ms, then other tasks have their turn", async () => {
  await using agent = await HttpTest.start();
  const { port } = agent.server;
  const sockets = Array.from({ length: 40 }, () => connect(port, "127.0.0.1"));
  const answers = () => {
    for (const socket of sockets) socket.write(REQUEST);
    return Promise.all(sockets.map((socket) => once(socket, "data")));
  };
  // The server accepts its clients one by one.
  await answers();
  vi.useFakeTimers({ toFake: ["performance"] });
  const members = agent.node.members.bind(agent.node);
  agent.node.members = () => {
    work();
    return members();
  };
  const most = await mostInOneTurn(answers);
  for (const socket of sockets) socket.destroy();
  expect(most).toBe(6);
});

test("an answered request leaves no timer", async () => {
  await using agent = await HttpTest.start();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const headers = { authorization: `Bearer ${TOKEN}` };
  const [response] = await once(get(`${agent.server.url}/v1/members`, { headers, agent: false }), "response");
  await once(response.resume(), "end");
  expect(vi.getTimerCount()).toBe(0);
});

test("the server waits a second for the end of a download", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-download-"));
  const path = join(folder, "report");
  const size = 16 * 1024 * 1024;
  writeFileSync(path, new Uint8Array(size));
  // The Merkle root of 64 equal chunks.
  const hash = (...parts: Uint8Array[]) => createHash("sha256").update(Buffer.concat(parts)).digest();
  let top = hash(new Uint8Array(1 + size / 64));
  for (let level = 0; level < 6; level++) top = hash(Uint8Array.of(1), top, top);
  const root = top.toString("hex");
  const agent = await HttpTest.start();
  Object.assign(agent.node, { files: async () => [{ ...examples(new Date(0), path).files.at(-1), size, root }] });
  const socket = connect(agent.server.port, "127.0.0.1").on("error", () => {});
  socket.write(REQUEST.replace("members", "files/report"));
  await once(socket, "readable");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const closed = agent.server.close().then(() => "closed");
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersByTime(999);
  expect(await Promise.race([closed, nextTurn("open")])).toBe("open");
  vi.advanceTimersByTime(1);
  expect([await closed, vi.getTimerCount()]).toEqual(["closed", 0]);
  socket.destroy();
  rmSync(folder, { recursive: true });
});
