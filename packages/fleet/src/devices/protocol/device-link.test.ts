/** The protocol machine of a device: its requests, those of others, and what it refuses. */
import { deviceMessageType, type StreamMessage } from "@hearsay/core";
import { createCodec } from "@hearsay/wire";
import { expect, test } from "vitest";
import { DeviceLink, type LinkEvent, type LinkOptions } from "./device-link.ts";

const [here, there] = [1, 2].map((i) => ({ address: `10.0.0.${i}`, port: 7946 })) as [Endpoint, Endpoint];
type Endpoint = { readonly address: string; readonly port: number };
const question = Uint8Array.of(deviceMessageType, 1);

const linkOf = (options: Partial<LinkOptions> = {}) =>
  new DeviceLink({ codec: createCodec(), keys: [], isAllowed: undefined, serves: () => true, ...options });

function eventsOf(link: DeviceLink): LinkEvent[] {
  const events: LinkEvent[] = [];
  for (let event = link.pollEvent(); event; event = link.pollEvent()) events.push(event);
  return events;
}

const read = ({ codec }: DeviceLink, bytes: Uint8Array, isRequest: boolean) =>
  codec.streamReader(isRequest).push(bytes) as StreamMessage;

test("a request and its reply", () => {
  const [asking, answering] = [linkOf(), linkOf()];
  const id = asking.request(there, question, 3000)!;
  expect([asking.pollStream(), asking.pollStream()]).toEqual([
    { id, kind: "user", to: there, timeoutMs: 3000, reply: true },
    undefined,
  ]);
  expect(asking.isConnecting(id)).toBe(true);
  const request = asking.streamPayload(id)!;
  expect(asking.isConnecting(id)).toBe(false);
  expect(answering.acceptsStream(here)).toBe(true);
  const { later, bytes } = answering.handleStreamRequest(here, read(answering, request, true));
  expect([bytes, eventsOf(answering)]).toEqual([
    undefined,
    [{ type: "request", id: later, from: here, body: question }],
  ]);
  const ended: number[] = [];
  answering.answer(later!, Uint8Array.of(7), Uint8Array.of(8, 9), () => ended.push(later!));
  const answer = answering.pollStreamAnswer()!;
  expect([answer.id, answering.pollStreamAnswer(), ended]).toEqual([later, undefined, []]);
  answer.onEnd!();
  expect(ended).toEqual([later]);
  const reply = read(asking, answer.bytes!, false);
  for (let i = 0; i < 2; i++) asking.handleStreamReply(id, reply);
  asking.handleStreamEnd(id);
  expect(eventsOf(asking)).toEqual([{ type: "reply", id, body: Uint8Array.of(7, 8, 9) }]);
  expect([asking.isConnecting(id), asking.streamPayload(id)]).toEqual([false, undefined]);
});

test("a request without a reply ends, too", () => {
  const [link, answering] = [linkOf(), linkOf()];
  const ids = [1, 2].map(() => link.request(there, question, 3000)!);
  link.handleStreamEnd(ids[0]!);
  link.handleStreamReply(ids[1]!, { type: 13, error: "no" });
  expect(eventsOf(link)).toEqual(ids.map((id) => ({ type: "reply", id, body: undefined })));
  const { later } = answering.handleStreamRequest(here, { type: 8, payload: question });
  answering.answer(later!, undefined, new Uint8Array(0), () => {});
  expect(answering.pollStreamAnswer()).toMatchObject({ id: later, bytes: undefined });
});

test("each message is encoded for its receiver, and only a request begins the stream", () => {
  const encoded: unknown[] = [];
  const encodeStream = (_: unknown, initiator: boolean, to: unknown) => {
    encoded.push([initiator, to]);
    return new Uint8Array(1);
  };
  const link = linkOf({ codec: { encodeStream } as never });
  link.streamPayload(link.request(there, question, 3000)!);
  const { later } = link.handleStreamRequest(here, { type: 8, payload: question });
  // The sender of a request is forgotten with the answer.
  for (let i = 0; i < 2; i++) link.answer(later!, question, new Uint8Array(0), () => {});
  expect(encoded).toEqual([
    [true, there],
    [false, here],
    [false, undefined],
  ]);
});

test("what a device refuses is reported, with its sender", () => {
  const link = linkOf({ isAllowed: (address) => address === there.address });
  expect([link.request(here, question, 1), link.pollStream()]).toEqual([undefined, undefined]);
  expect([link.acceptsStream(here), link.acceptsStream(there)]).toEqual([false, true]);
  link.handlePacket(there);
  link.handleStreamRequest(there, { type: 8, payload: Uint8Array.of(0xe1) });
  link.handleStreamRequest(there, { type: 0, seqNo: 1 } as StreamMessage);
  expect(link.handleStreamRequestError(there, "stream-truncated")).toEqual({ bytes: undefined });
  expect(eventsOf(link).map((event) => event.type === "dropped" && `${event.reason} ${event.peer}`)).toEqual([
    "address-not-allowed 10.0.0.1:7946",
    ...Array.from({ length: 3 }, () => "stream-unexpected 10.0.0.2:7946"),
    "stream-truncated 10.0.0.2:7946",
  ]);
});

test("a device that serves no others accepts no streams", () => {
  const link = linkOf({ serves: () => false });
  expect([link.acceptsStream(there), eventsOf(link)]).toEqual([false, []]);
});
