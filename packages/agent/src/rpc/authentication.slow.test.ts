import { afterEach, expect, test, vi } from "vitest";
import { TestHost } from "../../test/host.ts";
import { HANDSHAKE, Peer, request } from "../../test/peer.ts";
import { COMMANDS } from "./commands/commands.ts";
import { RpcServer } from "./server.ts";

let server: RpcServer | undefined;
const peers: Peer[] = [];
afterEach(async () => {
  vi.useRealTimers();
  for (const { socket } of peers.splice(0)) socket.destroy();
  await server?.close();
});

/** The only commands that a client may send before it is authenticated. */
const open = ["auth", "handshake"];
const protectedCommands = [...COMMANDS].filter(([name]) => !open.includes(name));

async function listen() {
  const host = await TestHost.start("a");
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0, token: "sesame" });
  const dial = () => {
    const peer = new Peer(server!.port);
    peers.push(peer);
    return peer;
  };
  return { host, dial };
}

test.each(protectedCommands)("%s needs the token", async (name, { hasBody }) => {
  const { host, dial } = await listen();
  const peer = dial().send(...HANDSHAKE, request(name, 1), ...(hasBody ? [{}] : []), request("members", 2));
  expect(await peer.header()).toEqual({ seq: 0, error: "" });
  // The second answer shows that the first command's body was read as a body.
  for (const seq of [1, 2]) expect(await peer.header()).toEqual({ seq, error: "Authentication required" });
  expect([host.pool.calls, host.ended]).toEqual([[], false]);
});

test.each([...COMMANDS.keys()].filter((name) => name !== "handshake"))("%s needs a handshake", async (name) => {
  const { host, dial } = await listen();
  const peer = dial().send(request(name, 1));
  expect(await peer.header()).toEqual({ seq: 1, error: "Handshake required" });
  expect(await peer.next()).toBe("closed");
  expect([host.pool.calls, host.ended]).toEqual([[], false]);
});

test("a connection without the right token is closed after 10 s, whatever it has sent", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const { dial } = await listen();
  const silent = dial();
  const wrong = dial().send(...HANDSHAKE, request("auth", 1), { AuthKey: "x" });
  const right = dial().send(...HANDSHAKE, request("auth", 1), { AuthKey: "sesame" });
  for (const peer of [wrong, right, wrong, right]) await peer.header();
  vi.advanceTimersByTime(9999);
  expect(await wrong.send(request("members", 2)).header()).toEqual({ seq: 2, error: "Authentication required" });
  vi.advanceTimersByTime(1);
  expect([await silent.next(), await wrong.next()]).toEqual(["closed", "closed"]);
  expect(await right.send(request("members", 2)).header()).toEqual({ seq: 2, error: "" });
});
