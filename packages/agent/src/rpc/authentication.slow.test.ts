import type { MsgpackInput } from "@hearsay/wire";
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

async function listen(token = "sesame") {
  const host = await TestHost.start("a");
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0, token });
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

const auth = (token: string) => [request("auth", 1), { AuthKey: token }];
const event = [request("event", 2), { Name: "deploy" }];

test.each<[string, string, MsgpackInput[], RegExp | undefined]>([
  ["no token", "sesame", event, /^refused the command "event" of RPC client 127.0.0.1:\d+: no token; give /],
  ["an empty token", "sesame", [...auth(""), ...event], /^refused the command "event" .*: no token; /],
  ["an unknown command", "sesame", [request("guess", 2)], /^refused an unknown command of RPC client .*: no token; /],
  ["a wrong token", "sesame", [...auth("guess"), ...event], /^refused RPC client 127.0.0.1:\d+: wrong token; give /],
  ["a needless token", "", auth("guess"), /^refused RPC client .*: the agent has no token; remove /],
  ["an empty and then the right token", "sesame", [...auth(""), ...auth("sesame")], undefined],
])("20 clients that send %s cause at most one log line, without a token", async (_, token, messages, line) => {
  const { host, dial } = await listen(token);
  for (let i = 0; i < 20; i++) {
    // The answer to a second handshake shows that the agent has handled all messages.
    const peer = dial().send(...HANDSHAKE, ...messages, request("handshake", 9), { Version: 1 });
    let answer = await peer.header();
    while (answer !== "closed" && answer.seq !== 9) answer = await peer.header();
  }
  expect(host.logged).toEqual(line ? [expect.stringMatching(line)] : []);
  expect(host.logged.join()).not.toMatch(/sesame|guess/);
});
