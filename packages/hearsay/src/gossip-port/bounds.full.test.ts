/** Replayed, malformed and idle sessions at a member's gossip port. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { jsonBytes, readWelcome } from "@hearsay/agent/health/greeting";
import { encode } from "@hearsay/agent/rpc/messages/messages";
import { MessageType, Rng, terminalMessageType } from "@hearsay/core";
import { STATE_OPERATIONS } from "@hearsay/features/state/operations";
import { exchange, greet } from "@hearsay/features/terminals/node/terminal";
import {
  encodeRequest,
  MAX_REQUEST_BYTES,
  Step,
  TerminalStreams,
} from "@hearsay/features/terminals/protocol/extension";
import { expect, test, vi } from "vitest";
import { dataCommands } from "./allowed-commands.ts";
import { startMember } from "./testing/members.ts";

type Member = Awaited<ReturnType<typeof startMember>>;

const HANDSHAKE = encode({ Command: "handshake", Seq: 0 }, { Version: 1 });
const EMPTY = new Uint8Array(0);

const offer = async ({ codec, at }: Member) => Buffer.from((await greet(codec, at)).session!, "hex");
/** Undefined: the member has not replied. */
const send = ({ codec, at }: Member, session: Uint8Array, step: number, count: number, bytes: Uint8Array = EMPTY) =>
  exchange(codec, at, { session, step, count, bytes }).catch(() => undefined);

async function sendRaw({ codec, at }: Member, payload: Uint8Array): Promise<void> {
  const socket = connect(at.port, at.address).resume();
  socket.write(codec.encodeStream({ type: MessageType.user, payload }, true, at));
  await once(socket, "close");
}

function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  for (let i = 0; i < 2; i++) runInNewContext("gc")();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

test("a recorded write has no effect in its session, after it, or at another member", async () => {
  const [a, other] = [await startMember("a"), await startMember("a")];
  const session = await offer(a);
  const add = Buffer.concat([HANDSHAKE, encode({ Command: "counter-add", Seq: 1 }, { Name: "hits", Amount: 1 })]);
  expect(await send(a, session, Step.write, 0, add)).toBeDefined();
  await vi.waitUntil(() => a.node.counter("hits").value() === 1n);
  expect(await send(a, session, Step.write, 0, add)).toBeUndefined();
  await send(a, session, Step.close, 0);
  await offer(a);
  for (const member of [a, other]) expect(await send(member, session, Step.write, 0, add)).toBeUndefined();
  expect([a, other].map(({ node }) => [node.counter("hits").value(), node.stats().drops["terminal-session"]])).toEqual([
    [1n, 2],
    [0n, 1],
  ]);
});

test("a request that was held back for over 30 s has no effect", async () => {
  const a = await startMember("a");
  const session = await offer(a);
  const now = performance.now.bind(performance);
  using _ = vi.spyOn(performance, "now").mockImplementation(() => now() + 31_000);
  expect(await send(a, session, Step.write, 0, HANDSHAKE)).toBeUndefined();
});

test("a main thread that answers nothing is sent at most 128 requests in 30 s", () => {
  const scope = { emit: vi.fn(), drop: vi.fn(), answer: vi.fn() };
  const streams = new TerminalStreams(scope as never);
  const request = encodeRequest(terminalMessageType, {
    step: Step.greet,
    session: randomBytes(12),
    count: 0,
    bytes: EMPTY,
  });
  const terminal = { name: "", endpoint: { address: "10.0.0.9", port: 1 }, can: "", alive: false };
  for (let id = 0; id < 1000; id++) streams.onRequest(terminal, request, id, id);
  expect([scope.emit.mock.calls.length, scope.drop.mock.lastCall![0]]).toEqual([128, "terminal-limit"]);
  expect(streams.onRequest(terminal, request, 31_000, 1000)).toBe("later");
  expect(scope.answer).toHaveBeenCalledTimes(128);
});

test("idle sessions do not displace a command between two of its reads", async () => {
  const a = await startMember("a");
  const session = await offer(a);
  await send(a, session, Step.write, 0, HANDSHAKE);
  await send(a, session, Step.read, 0);
  for (let i = 0; i < 40; i++) expect(await send(a, await offer(a), Step.write, 0)).toBeDefined();
  expect(await send(a, session, Step.write, 1)).toBeDefined();
});

test("a thousand idle or malformed sessions hold bounded memory, and disturb no probe, watch or command", async () => {
  const a = await startMember("a");
  const b = await startMember("b", { seeds: a.seeds });
  await using client = await a.openClient();
  const changes = await client.of(STATE_OPERATIONS).watch({ shared: true });
  await expect(client.of(STATE_OPERATIONS).watch({ shared: true })).rejects.toThrow("open watch");
  // An incomplete text, which the session must keep.
  const idle = Buffer.concat([Uint8Array.of(0xdb, 0, 1, 0, 0), randomBytes(MAX_REQUEST_BYTES - 5)]);
  const flood = async (sessions: number) => {
    for (let i = 0; i < sessions; i++) await send(a, await offer(a), Step.write, 0, i % 4 ? idle : randomBytes(100));
  };
  await flood(100);
  const before = liveBytes();
  await Promise.all(Array.from({ length: 10 }, () => flood(100)));
  // Without a limit, the idle sessions would hold over 12 MB.
  expect(liveBytes() - before).toBeLessThan(4_000_000);

  expect(b.node.why("a")!.evidence.filter(({ type }) => /probe-failed|suspected/.test(type))).toEqual([]);
  expect(await a.run("state set -shared after flood")).toMatchObject({ code: 0 });
  expect((await changes[Symbol.asyncIterator]().next()).value).toMatchObject({ key: "after" });
});

test("changed greetings, requests and commands do not end the member", async () => {
  const a = await startMember("a");
  const rng = new Rng(1);
  const below = (limit: number) => rng.uint32() % limit;
  const changed = (bytes: Uint8Array) => {
    const copy = Uint8Array.from(below(4) ? bytes : bytes.subarray(0, below(bytes.length)));
    for (let i = below(3); i >= 0 && copy.length > 1; i--) copy[1 + below(copy.length - 1)] = below(256);
    return copy;
  };
  const question = jsonBytes({ failed: true, why: "a", session: true });
  const body = { Name: "n", Node: "b", Key: "k", Json: "1", Shared: true, Channel: "c", Query: "read=v1/state" };
  for (const command of dataCommands().keys()) {
    for (let i = 0; i < 5; i++) {
      const greeting = { step: Step.greet, session: randomBytes(12), count: 0, bytes: question };
      await sendRaw(a, changed(encodeRequest(terminalMessageType, greeting)));
      const request = Buffer.concat([HANDSHAKE, encode({ Command: command, Seq: 1 }), changed(encode(body))]);
      await send(a, await offer(a), Step.write, 0, request);
    }
  }
  expect(a.node.stats().drops["extension-malformed"]).toBeGreaterThan(50);
  expect(readWelcome((await send(a, randomBytes(12), Step.greet, 0, question))!)?.health?.ready).toBe(true);
});
