/** Tests which peers a device asks for chunks, and when it asks gateways for all of them. */

import { type Endpoint, Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { encodeReplyHead, encodeRequest } from "../../files/protocol/messages.ts";
import type { DeviceRequest } from "../protocol/messages.ts";
import { PeerBook } from "../protocol/peer-book.ts";
import { deviceFileNetwork } from "./device-file-network.ts";

const at = (port: number): Endpoint => ({ address: "10.0.0.1", port });
const always = { wokeAt: 0, awakeMs: 1000, periodMs: 1000 };

function stand(awakeMs = 60_000) {
  const time = new FakeTime();
  const book = new PeerBook(new Rng(1));
  book.onGateway({ endpoint: at(2), schedule: undefined });
  book.onGateway({ endpoint: at(1), schedule: undefined });
  book.merge([{ endpoint: at(11), schedule: always }], always);
  const asked: string[] = [];
  const state = { status: "ok" as "ok" | "missing" | undefined, isOpen: true };
  const network = {
    get isOpen() {
      return state.isOpen;
    },
    async request({ port }: Endpoint, request: DeviceRequest) {
      asked.push(`${port}${request.kind === "chunk" && request.isStarving ? " starving" : ""}`);
      const head = { waitMs: 0, peers: [], have: new Uint8Array(0) };
      return state.status && encodeReplyHead({ status: state.status, ...head });
    },
  };
  const context = {
    book,
    network,
    time,
    name: "d",
    platform: {},
    settings: { awakeMs },
    rng: new Rng(2),
    schedule: { wokeAt: time.now() },
  };
  const files = deviceFileNetwork(context as never, { published: () => [], isNeeded: () => true });
  const ask = (port: number, wants: "chunk" | "map" = "chunk") => {
    const body = encodeRequest({ root: new Uint8Array(32), wants, chunk: 0, have: new Uint8Array(0) });
    return files.request(`10.0.0.1:${port}`, body, 1000);
  };
  return { ask, asked, book, files, state, time };
}

test("devices come first, then gateways, the one that has answered last first", () => {
  const { files } = stand();
  expect(files.servers()).toEqual(["10.0.0.1:11", "10.0.0.1:1", "10.0.0.1:2"]);
  expect(files.source!()).toBe("10.0.0.1:1");
  expect([files.isNear("10.0.0.1:11"), files.isNear("10.0.0.1:1")]).toEqual([true, false]);
});

test("after ten seconds without a chunk from another device, gateways are asked for all", async () => {
  const { ask, asked, files, state, time } = stand();
  const refresh = () => [files.maxRefreshMs!("10.0.0.1:1"), files.maxRefreshMs!("10.0.0.1:11")];
  time.advance(10_000);
  await ask(1);
  expect(refresh()).toEqual([16_000, 3000]);
  time.advance(1);
  await ask(1);
  expect(refresh()).toEqual([3000, 3000]);
  // Neither a map nor a refusal is a chunk.
  await ask(11, "map");
  state.status = "missing";
  await ask(11);
  state.status = "ok";
  await ask(11);
  await ask(1);
  expect(asked).toEqual(["1", "1 starving", "11 starving", "11 starving", "11 starving", "1"]);
});

test("a device that is awake for a short time waits for a quarter of it, and one without others not at all", async () => {
  const short = stand(4000);
  short.time.advance(1000);
  await short.ask(1);
  short.time.advance(1);
  await short.ask(1);
  expect(short.asked).toEqual(["1", "1 starving"]);
  const alone = stand();
  alone.book.onSilent("10.0.0.1:11");
  await alone.ask(1);
  expect(alone.asked).toEqual(["1 starving"]);
});

test("a silent peer is forgotten, unless the device itself goes to sleep", async () => {
  const { ask, book, files, state } = stand();
  state.status = undefined;
  state.isOpen = false;
  await ask(11);
  expect(book.size).toBe(1);
  state.isOpen = true;
  await ask(11);
  expect(book.size).toBe(0);
  for (const peer of ["", "host:1", "10.0.0.1", "srv:_a._udp.example"]) {
    expect(await files.request(peer, new Uint8Array(1), 1)).toBeUndefined();
  }
});

test("a device publishes nothing", async () => {
  const { files } = stand();
  const error = { code: "UNSUPPORTED", message: "a device cannot publish files" };
  await expect(files.publish("a", new Uint8Array(1), undefined, false)).rejects.toMatchObject(error);
  await expect(files.unpublish("a")).rejects.toMatchObject(error);
  expect((await files.signer("")).publicKey).toHaveLength(43);
  expect(files.isNeeded("a", "1")).toBe(true);
});
