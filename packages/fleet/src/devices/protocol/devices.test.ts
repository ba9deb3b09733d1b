/** What devices and gateways know about each other. Connected devices are in `node/src/devices`. */
import { formatEndpoint, Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { ChunkSource } from "./chunk-source.ts";
import { DeviceTable } from "./device-table.ts";
import {
  type DevicePeer,
  decodeDeviceRequest,
  decodeGreetingReply,
  encodeDeviceRequest,
  encodeGreetingReply,
} from "./messages.ts";
import { bookSize, PeerBook } from "./peer-book.ts";
import { areAwakeTogether, awakeForMs, type Schedule } from "./schedule.ts";

const minute = 60_000;
const endpointOf = (i: number) => ({ address: `10.0.${i >> 8}.${i & 255}`, port: 7946 });
const scheduleAt = (wokeAt: number): Schedule => ({ wokeAt, awakeMs: minute, periodMs: 10 * minute });
const peerAt = (i: number, wokeAt = 0): DevicePeer => ({ endpoint: endpointOf(i), schedule: scheduleAt(wokeAt) });
const gatewayAt = (i: number): DevicePeer => ({ endpoint: endpointOf(i), schedule: undefined });
const addressOf = (i: number) => formatEndpoint(endpointOf(i));

test("schedules repeat, before their start, too", () => {
  const schedule = scheduleAt(5 * minute);
  const awake = [0, 5, 5.5, 6, 14.9, 15.5, -5, -4.5].map((at) => awakeForMs(schedule, at * minute) / minute);
  expect(awake).toEqual([0, 1, 0.5, 0, 0, 0.5, 1, 0.5]);
  expect(awakeForMs({ ...schedule, awakeMs: 10 * minute }, 0)).toBe(Number.POSITIVE_INFINITY);
  const together = [0, 0.5, 1, 5, 9, 9.5, 10].map((at) => areAwakeTogether(scheduleAt(0), scheduleAt(at * minute)));
  expect(together).toEqual([true, true, false, false, false, true, true]);
});

test("a schedule is the same moment for clocks that differ", () => {
  const sender = { name: "d", port: 1, schedule: scheduleAt(1000) };
  const greeting = {
    kind: "greeting",
    isHomeSilent: false,
    report: new Uint8Array(0),
    peers: [peerAt(1, 2000)],
  } as const;
  const bytes = encodeDeviceRequest(sender, greeting, 31_000);
  const read = decodeDeviceRequest(bytes, 7_000_000)!;
  expect(awakeForMs(read.sender.schedule, 7_000_000)).toBe(30_000);
  expect(read.request).toMatchObject({ peers: [{ schedule: { wokeAt: 7_000_000 - 29_000 } }] });
});

test("messages that are cut off or too long are refused", () => {
  const report = new Uint8Array(400);
  const peers = [peerAt(1), gatewayAt(2)];
  const request = encodeDeviceRequest(
    { name: "d", port: 1, schedule: scheduleAt(0) },
    { kind: "greeting", isHomeSilent: false, report, peers },
    0,
  );
  const reply = encodeGreetingReply({ isGateway: true, isHome: true, files: 1, orders: report, peers }, 0);
  expect(decodeDeviceRequest(request, 0)).toBeDefined();
  expect(decodeGreetingReply(reply, 0)).toMatchObject({ peers });
  for (let length = 0; length < request.length; length++)
    expect(decodeDeviceRequest(request.subarray(0, length), 0), `${length}`).toBeUndefined();
  for (let length = 0; length < reply.length; length++)
    expect(decodeGreetingReply(reply.subarray(0, length), 0), `${length}`).toBeUndefined();
  const long = encodeGreetingReply(
    { isGateway: true, isHome: true, files: 1, orders: new Uint8Array(16 * 1024 + 1), peers: [] },
    0,
  );
  expect(decodeGreetingReply(long, 0)).toBeUndefined();
});

test("a source sends each chunk once in a while, and the one that it has sent least often first", () => {
  const source = new ChunkSource(4);
  const rng = new Rng(1);
  const [none, available] = [new Uint8Array(1), Uint8Array.of(0b0111)];
  const sendAll = (now: number, pauseMs: number) => {
    const sent: number[] = [];
    for (let chunk = 0; sent.length < 10 && (chunk = source.offer(none, pauseMs, now, rng, available)) >= 0; ) {
      source.onSent(chunk, now);
      sent.push(chunk);
    }
    return sent;
  };
  expect(sendAll(0, minute).sort()).toEqual([0, 1, 2]);
  expect(sendAll(minute / 2, minute)).toEqual([]);
  expect(source.offer(Uint8Array.of(0b0011), minute, minute, rng, available)).toBe(2);
  source.onSent(0, minute);
  // Without a pause, those that were sent less often still come first.
  expect(new Set(sendAll(minute, 0).slice(0, 2))).toEqual(new Set([1, 2]));
});

test("a book keeps the gateways, and a bounded number of devices that are awake at the same time", () => {
  const book = new PeerBook(new Rng(1));
  const own = scheduleAt(0);
  book.merge([gatewayAt(1), gatewayAt(2), peerAt(3, 5 * minute)], own);
  expect(book.size).toBe(0);
  book.onGateway(gatewayAt(2));
  expect(book.gateways().map(({ endpoint }) => formatEndpoint(endpoint))).toEqual([addressOf(2), addressOf(1)]);
  for (const i of [1, 2]) book.onSilent(addressOf(i));
  expect(book.gateways()).toHaveLength(1);
  const first = Array.from({ length: bookSize }, (_, i) => peerAt(100 + i));
  book.merge(first, own);
  expect(book.awake(0)).toHaveLength(bookSize);
  expect(book.awake(5 * minute)).toEqual([]);
  // Entries that the other side has got make place first.
  const sent = book.sample();
  book.merge([peerAt(200), peerAt(201)], own, sent);
  expect(book.size).toBe(bookSize);
  const left = new Set(book.awake(0).map(({ endpoint }) => formatEndpoint(endpoint)));
  expect(first.filter((peer) => !sent.includes(peer)).every(({ endpoint }) => left.has(formatEndpoint(endpoint)))).toBe(
    true,
  );
});

test("a gateway names only devices that are awake, and forgets those that no longer come", () => {
  const table = new DeviceTable(new Rng(1));
  for (let i = 0; i < 5000; i++) table.set(endpointOf(i), scheduleAt((i % 10) * minute), 0);
  expect(table.size).toBe(4096);
  const now = 3.5 * minute;
  const picked = table.pick(8, endpointOf(4993), now);
  expect(picked).toHaveLength(8);
  expect(new Set(picked.map(({ endpoint }) => formatEndpoint(endpoint))).size).toBe(8);
  for (const { schedule } of picked) expect(awakeForMs(schedule!, now)).toBe(minute / 2);
  expect(table.isAwake(addressOf(4993), now)).toBe(true);
  const later = 31 * minute;
  expect(table.pick(8, endpointOf(0), later)).toEqual([]);
  table.set(endpointOf(1), scheduleAt(0), later);
  expect(table.size).toBe(1);
});
