/** Tests the open network of a device without sockets, in virtual time. */

import { MemberlistCodec } from "@hearsay/wire";
import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import type { DeviceLink } from "../protocol/device-link.ts";
import { Connection, type ConnectionHandler } from "./connection.ts";
import { deviceSettings } from "./device-options.ts";

const peer = { address: "10.0.0.2", port: 7946 };
const body = Uint8Array.of(0xf2, 1);

async function stand(handler: Partial<ConnectionHandler> = {}, options: object = {}) {
  const time = new FakeTime();
  const notes: string[] = [];
  let link!: DeviceLink;
  let fail!: (error: unknown) => void;
  /** Reports the events of the machine. */
  let drain = () => {};
  const binding = {
    bound: { port: 4000 },
    drive: ({ machine, onEvent, onFailure }: { machine: DeviceLink } & Record<string, (event: unknown) => void>) => {
      link = machine;
      fail = onFailure!;
      drain = () => {
        for (let event = machine.pollEvent(); event; event = machine.pollEvent()) onEvent!(event);
      };
      return {
        start: () => notes.push("start"),
        run: (command: () => void) => {
          command();
          drain();
        },
        close: async () => notes.push("close"),
      };
    },
  };
  const binds: unknown[] = [];
  const platform = {
    scheduler: { time },
    bind: async ({ bindPort }: { bindPort: number }, _: unknown, isClient: boolean) => {
      binds.push({ bindPort, isClient });
      return binding;
    },
  };
  const settings = deviceSettings({ name: "d", seeds: ["10.0.0.1"], ...options });
  const connection = await Connection.open(
    { platform: platform as never, codec: new MemberlistCodec({}) },
    settings,
    5,
    {
      serves: () => true,
      onRequest: (id) => notes.push(`request ${id}`),
      onDrop: (reason, from) => notes.push(`${reason} from ${from}`),
      onFailure: (error) => notes.push(`failure ${error}`),
      ...handler,
    },
  );
  /** Sends a request. Its state is `waiting`, `none`, or the bytes of the reply. */
  const ask = (timeoutMs: number, to = peer) => {
    const request = { state: "waiting" };
    void connection.request(to, body, timeoutMs).then((reply) => (request.state = reply ? reply.join() : "none"));
    return request;
  };
  return { ask, binds, connection, drain: () => drain(), fail: (error: unknown) => fail(error), link, notes, time };
}

test("a peer that cannot be connected within four seconds is given up, one that has the request is not", async () => {
  const { ask, connection, link, time } = await stand();
  const [sleeping, slow, short] = [ask(30_000), ask(30_000), ask(4000)];
  const [, second] = [link.pollStream(), link.pollStream()!];
  link.streamPayload(second.id);
  time.advance(3999);
  await turns();
  expect([sleeping, slow, short].map(({ state }) => state)).toEqual(["waiting", "waiting", "waiting"]);
  expect(connection.open).toBe(3);
  time.advance(1);
  await turns();
  // The third one has the same time limit as its socket, which ends it.
  expect([sleeping, slow, short].map(({ state }) => state)).toEqual(["none", "waiting", "waiting"]);
  expect(connection.open).toBe(2);
});

test("a close ends all requests with their timers, and nothing is sent afterwards", async () => {
  const { ask, connection, link, notes, time } = await stand();
  const before = ask(30_000);
  expect(time.timers).toHaveLength(1);
  await connection.close();
  expect(time.timers).toEqual([]);
  const after = ask(30_000);
  await turns();
  expect([before.state, after.state, connection.open, connection.isClosed]).toEqual(["none", "none", 0, true]);
  await connection.answer(7, body, body);
  connection.refuse(7, peer);
  expect([link.pollStreamAnswer(), notes]).toEqual([undefined, ["start", "close"]]);
});

test("an answer counts until it was sent, and a refused request is reported", async () => {
  const { connection, link, notes } = await stand();
  const answer = connection.answer(7, body, Uint8Array.of(9));
  expect(connection.answering).toBe(1);
  link.pollStreamAnswer()!.onEnd!();
  await answer;
  expect(connection.answering).toBe(0);
  connection.refuse(8, peer);
  expect(link.pollStreamAnswer()).toMatchObject({ id: 8, bytes: undefined });
  expect(notes).toEqual(["start", "extension-malformed from 10.0.0.2:7946"]);
});

test("a request of another device is reported after the machine has returned", async () => {
  const { drain, link, notes } = await stand();
  const { later } = link.handleStreamRequest(peer, { type: 8, payload: body } as never);
  drain();
  expect(notes).toEqual(["start"]);
  await turns();
  expect(notes).toEqual(["start", `request ${later}`]);
});

test("an address that is not allowed, an internal error, and a device that answers no requests", async () => {
  const { ask, connection, fail, notes } = await stand({ serves: () => false }, { cidrsAllowed: ["10.0.0.0/31"] });
  const refused = ask(1000);
  await turns();
  expect([refused.state, connection.port]).toEqual(["none", 0]);
  fail("a bug");
  expect([connection.isClosed, notes]).toEqual([true, ["start", "close", "failure a bug"]]);
  const serving = await stand();
  expect([serving.connection.port, serving.binds]).toEqual([4000, [{ bindPort: 5, isClient: false }]]);
});
