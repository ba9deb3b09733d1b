import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { accountSecret } from "@hearsay/node/keys/account-secret";
import { expect, test, vi } from "vitest";
import { temporaryHome } from "../../../../node/src/testing/temporary-home.ts";
import { main } from "../../../test/composed.ts";
import { TestHost } from "../../../test/host.ts";
import { RpcClient, RpcError, type RpcErrorCode } from "../../rpc/client/client.ts";
import { RpcServer } from "../../rpc/server.ts";
import { parseRpcAddress } from "./rpc-connection.ts";

test.each([
  ["10.0.0.1:7000", "10.0.0.1", 7000],
  ["10.0.0.1:65535", "10.0.0.1", 65_535],
  ["agent.example", "agent.example", 7373],
  ["[fd00::1]:7000", "fd00::1", 7000],
  ["[fd00::1]", "fd00::1", 7373],
  // As Go has it: this machine, or to listen at, all its addresses.
  [":7000", "", 7000],
])("%s", (text, host, port) => expect(parseRpcAddress(text)).toEqual({ host, port }));

test.each(["", ":", "7373", "a:b", "a:65536", "::1", "[]:1", "a:70000", "a:1:2"])("%j is refused", (text) => {
  expect(() => parseRpcAddress(text)).toThrow(`must be HOST:PORT, such as 127.0.0.1:7373, received "${text}"`);
});

test("a port alone, at both ends", async () => {
  const host = await TestHost.start({ name: "n1", state: false });
  await using server = await RpcServer.listen(host, parseRpcAddress(":0"));
  let out = "";
  const io = { out: (text: string) => void (out += text), err: (text: string) => void (out += text), env: {} };
  expect([await main(["members", `-rpc-addr=:${server.port}`], io), out]).toEqual([0, "n1  10.0.0.1:7946  alive\n"]);
});

test.each([
  ["hangs up", ""],
  ["refuses in memberlist's way", "\x0d\x81\xa5Error\xaf message refused"],
])("the gossip port, which %s", async (_how, answer) => {
  const gossip = createServer((socket) =>
    socket.on("error", () => {}).once("data", () => socket.end(answer, "latin1")),
  );
  await once(gossip.listen(0, "127.0.0.1"), "listening");
  const { port } = gossip.address() as AddressInfo;
  let err = "";
  const io = { out: () => {}, err: (text: string) => void (err += text), env: {} };
  expect(await main(["members", `-rpc-addr=127.0.0.1:${port}`], io)).toBe(1);
  expect(err).toMatch(
    /use the RPC port \(7373 by default\), not the gossip port \(7946\) or the HTTP port \(7374\)\n$/,
  );
  gossip.close();
});

const START =
  '; start one with "hearsay agent", or pass its address with -rpc-addr; for an application without an agent, use "hearsay status"';
const GOSSIP = "; use the RPC port (7373 by default), not the gossip port (7946) or the HTTP port (7374)";

test.each<[RpcErrorCode, string, string]>([
  ["UNREACHABLE", "refused", START],
  ["TIMED_OUT", "no answer", GOSSIP],
  ["CLOSED", "hung up", GOSSIP],
  ["BAD_ANSWER", "unreadable", GOSSIP],
  ["REFUSED", "Invalid authentication token", "; check -rpc-auth, HEARSAY_RPC_AUTH and SERF_RPC_AUTH"],
  [
    "REFUSED",
    "Authentication required",
    "; run the command as the agent's user, or set HEARSAY_RPC_AUTH to the agent's token",
  ],
  ["REFUSED", "Unsupported IPC version", ""],
])("advice after %s: %s", async (code, message, advice) => {
  const connect = vi.spyOn(RpcClient, "connect").mockRejectedValue(new RpcError(code, message));
  try {
    let err = "";
    const io = { out: () => {}, err: (text: string) => void (err += text), env: {} };
    await main(["members", "-rpc-addr=agent:1"], io);
    expect(err).toBe(`Error connecting to the agent at agent:1: ${message}${advice}\n`);
  } finally {
    connect.mockRestore();
  }
});

const serf = { SERF_RPC_ADDR: "serf:1", SERF_RPC_AUTH: "serf-token" };
const hearsay = { HEARSAY_RPC_ADDR: "hearsay:2", HEARSAY_RPC_AUTH: "hearsay-token" };

test.each<[string[], Record<string, string>, string]>([
  [[], {}, "127.0.0.1:7373 "],
  [[], serf, "serf:1 serf-token"],
  [[], { ...serf, ...hearsay }, "hearsay:2 hearsay-token"],
  [[], { ...serf, HEARSAY_RPC_ADDR: "", HEARSAY_RPC_AUTH: "" }, "serf:1 serf-token"],
  [["-rpc-addr=flag:3", "-rpc-auth=flag-token"], { ...serf, ...hearsay }, "flag:3 flag-token"],
  [["-rpc-auth="], hearsay, "hearsay:2 "],
])("%j with %j: the agent and its token", async (flags, env, expected) => {
  const { at, sent } = await attempt(flags, env, false);
  expect(`${at} ${sent}`).toBe(expected);
});

/** Runs a command with an agent that refuses all tokens. Resolves to the address that the command dialled, and its tokens. */
async function attempt(flags: readonly string[], env: Record<string, string>, isOnLoopback: boolean) {
  const sent: string[] = [];
  const client = {
    isOnLoopback,
    async authenticate(token: string) {
      sent.push(token);
      throw new RpcError("REFUSED", "Invalid authentication token");
    },
    members: () => Promise.reject(new RpcError("REFUSED", "Authentication required")),
    async close() {},
  };
  using connect = vi.spyOn(RpcClient, "connect").mockResolvedValue(client as unknown as RpcClient);
  expect(await main(["members", ...flags], { out: () => {}, err: () => {}, env })).toBe(1);
  const [{ host, port }] = connect.mock.calls[0]!;
  return { at: `${host}:${port}`, sent };
}

test("the account's token goes only to loopback, also if a handler has it in its variable", async () => {
  temporaryHome();
  const token = accountSecret("rpc");
  expect((await attempt([], {}, true)).sent).toEqual(["", token]);
  expect((await attempt([], {}, false)).sent).toEqual([]);
  expect((await attempt([], { SERF_RPC_AUTH: token }, true)).sent).toEqual(["", token]);
  expect((await attempt([], { SERF_RPC_AUTH: token }, false)).sent).toEqual([]);
});
