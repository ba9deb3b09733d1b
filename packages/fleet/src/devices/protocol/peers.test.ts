/** The messages of devices and gateways as bytes, and the limits of what they know about each other. */
import { type Endpoint, formatEndpoint, Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { ChunkSource } from "./chunk-source.ts";
import { DeviceTable } from "./device-table.ts";
import {
  type DevicePeer,
  type DeviceRequest,
  decodeDeviceRequest,
  decodeFilesReply,
  decodeGreetingReply,
  encodeDeviceRequest,
  encodeFilesReply,
  encodeGreetingReply,
} from "./messages.ts";
import { PeerBook } from "./peer-book.ts";
import { areAwakeTogether, msSinceWake, type Schedule } from "./schedule.ts";

const minute = 60_000;
const hex = (text: string) => Uint8Array.from(Buffer.from(text.replaceAll(" ", ""), "hex"));
const endpointOf = (i: number): Endpoint => ({ address: `10.0.${i >> 8}.${i & 255}`, port: 7946 });
const schedule: Schedule = { wokeAt: 0, awakeMs: minute, periodMs: 10 * minute };
const gateway = (i: number): DevicePeer => ({ endpoint: endpointOf(i), schedule: undefined });
const device = (i: number, wokeAt = 0): DevicePeer => ({ endpoint: endpointOf(i), schedule: { ...schedule, wokeAt } });
const sender = { name: "d1", port: 7946, schedule };
const greeting = { kind: "greeting", isHomeSilent: false, report: Uint8Array.of(9), peers: [] } as const;
const requestOf = (request: DeviceRequest) => encodeDeviceRequest(sender, request, 3);

test.each<[string, DeviceRequest, string]>([
  [
    "greeting",
    { ...greeting, peers: [gateway(1), device(2)] },
    "00 0001 09 02 00 04 0a000001 1f0a 01 04 0a000002 1f0a",
  ],
  ["greeting without its home", { ...greeting, isHomeSilent: true }, "01 0001 09 00"],
  ["request for the published files", { kind: "files", name: "app", version: "" }, "03 617070 00"],
  ["request for a chunk", { kind: "chunk", isStarving: false, body: Uint8Array.of(7) }, "00 07"],
  ["request for a chunk that no device has", { kind: "chunk", isStarving: true, body: Uint8Array.of(7) }, "01 07"],
])("a %s has the documented bytes", (_, request, body) => {
  const kind = { greeting: "00", files: "01", chunk: "02" }[request.kind];
  const head = `f2 ${kind} 02 6431 1f0a 00000003 0000ea60 000927c0`;
  const end = request.kind === "greeting" && request.peers.length > 0 ? "00000003 0000ea60 000927c0" : "";
  expect(requestOf(request)).toEqual(hex(`${head} ${body} ${end}`));
  expect(decodeDeviceRequest(requestOf(request), 3)).toEqual({ sender, request });
});

test("requests with a wrong part are refused", () => {
  const bytes = requestOf({ ...greeting, peers: [gateway(1), device(2)] });
  expect(decodeDeviceRequest(bytes, 0)).toBeDefined();
  const wrong = { type: [0, 0xf1], kind: [1, 3], peers: [23, 3], address: [25, 3] } as const;
  for (const [part, [at, value]] of Object.entries(wrong))
    expect(decodeDeviceRequest(bytes.with(at, value), 0), part).toBeUndefined();
  expect(decodeDeviceRequest(bytes.with(3, 0xff), 0), "a name that is no UTF-8").toBeUndefined();
  // An empty name would stand for all files.
  const forFile = requestOf({ kind: "files", name: "app", version: "1" });
  for (const at of [20, 24]) expect(decodeDeviceRequest(forFile.with(at, 0xff), 0), `byte ${at}`).toBeUndefined();
  const nameless = encodeDeviceRequest({ ...sender, name: "" }, greeting, 0);
  expect(decodeDeviceRequest(nameless, 0)).toBeUndefined();
  for (const changes of [{ awakeMs: 0 }, { periodMs: 0 }]) {
    const never = encodeDeviceRequest({ ...sender, schedule: { ...schedule, ...changes } }, greeting, 0);
    expect(decodeDeviceRequest(never, 0), JSON.stringify(changes)).toBeUndefined();
  }
  const unreachable = { endpoint: { address: "10.0.0.1", port: 0 }, schedule: undefined };
  expect(decodeDeviceRequest(requestOf({ ...greeting, peers: [unreachable] }), 0)).toBeUndefined();
});

test("a greeting names at most twelve peers, and times have limits", () => {
  const peers = Array.from({ length: 20 }, (_, i) => device(i));
  const read = decodeDeviceRequest(requestOf({ ...greeting, peers }), 3)!;
  expect(read.request).toMatchObject({ peers: peers.slice(0, 12) });
  const twelve = requestOf({ ...greeting, peers: peers.map((_, i) => gateway(i)) });
  const thirteen = Uint8Array.of(...twelve.with(23, 13), ...twelve.subarray(-8));
  expect([decodeDeviceRequest(twelve, 3), decodeDeviceRequest(thirteen, 3)]).toEqual([expect.anything(), undefined]);
  const rare = { wokeAt: 0, awakeMs: 1.4, periodMs: 1e12 };
  const { schedule: limited } = decodeDeviceRequest(
    encodeDeviceRequest({ ...sender, schedule: rare }, greeting, 0),
    0,
  )!.sender;
  expect(limited).toEqual({ wokeAt: 0, awakeMs: 1, periodMs: 0xffff_ffff });
});

test("replies are read as they were written, each flag for itself", () => {
  const reply = { isGateway: false, isHome: false, files: 0x0102_0304, orders: Uint8Array.of(5), peers: [gateway(1)] };
  for (const flags of [{}, { isGateway: true }, { isHome: true }]) {
    const bytes = encodeGreetingReply({ ...reply, ...flags }, 0);
    expect(decodeGreetingReply(bytes, 0)).toEqual({ ...reply, ...flags });
    expect([decodeFilesReply(bytes), decodeGreetingReply(bytes.with(0, 0xf1), 0)]).toEqual([undefined, undefined]);
  }
  const manifests = [Uint8Array.of(1, 2), Uint8Array.of(3)];
  const bytes = encodeFilesReply({ files: 5, manifests });
  expect(bytes).toEqual(hex("f2 01 00000005 0002 0102 0001 03"));
  expect(decodeFilesReply(bytes)).toEqual({ files: 5, manifests });
  for (const length of [1, 5, 7, 9, 11, 12]) expect(decodeFilesReply(bytes.subarray(0, length))).toBeUndefined();
  expect([decodeFilesReply(bytes.with(0, 0xf1)), decodeGreetingReply(bytes, 0)]).toEqual([undefined, undefined]);
});

test("a reply has manifests of up to 48 KiB", () => {
  const manifests = Array.from({ length: 60 }, () => new Uint8Array(1024));
  expect(decodeFilesReply(encodeFilesReply({ files: 0, manifests }))!.manifests).toHaveLength(48);
});

test("a book knows eight gateways; one that has answered replaces the one that was silent longest", () => {
  const book = new PeerBook(new Rng(1));
  const numbers = () => book.gateways().map(({ endpoint }) => Number(endpoint.address.split(".").at(-1)));
  book.merge([1, 2, 3].map(gateway), schedule);
  book.merge([gateway(1)], schedule);
  expect(numbers()).toEqual([1, 2, 3]);
  for (const i of [3, 4, 5, 6, 7, 8, 9]) book.onGateway(gateway(i));
  expect(numbers()).toEqual([9, 8, 7, 6, 5, 4, 3, 1]);
  book.merge([gateway(10)], schedule);
  expect([numbers().includes(10), book.all().length]).toEqual([false, 8]);
  book.onSilent(formatEndpoint(endpointOf(9)));
  expect([book.isGateway("10.0.0.9:7946"), book.isGateway("10.0.0.8:7946")]).toEqual([false, true]);
});

test("a device that turns out to be a gateway is one, and a silent device is forgotten", () => {
  const book = new PeerBook(new Rng(1));
  book.merge([device(1), device(2), device(3)], schedule);
  book.onGateway({ ...device(1) });
  book.onSilent("10.0.0.2:7946");
  expect([book.size, book.gateways()]).toEqual([1, [gateway(1)]]);
  book.merge([device(1)], schedule);
  expect(book.size).toBe(1);
  const isAwake = (now: number) => [1, 3].map((i) => book.isAwake(`10.0.0.${i}:7946`, now));
  expect([isAwake(minute - 1), isAwake(minute)]).toEqual([
    [false, true],
    [false, false],
  ]);
  expect(book.all()).toEqual([gateway(1), device(3)]);
});

test("a sample has four different devices, another one each time", () => {
  const book = new PeerBook(new Rng(1));
  book.merge(
    Array.from({ length: 12 }, (_, i) => device(i)),
    schedule,
  );
  const samples = Array.from({ length: 40 }, () => book.sample().map(({ endpoint }) => endpoint.address));
  for (const sample of samples) expect(new Set(sample).size).toBe(4);
  expect(new Set(samples.flat()).size).toBe(12);
  const firsts = Array.from({ length: 99 }, () => book.awake(0)[0]!.endpoint.address);
  expect(new Set(firsts).size).toBe(12);
});

test("a gateway names other devices than the one that asks, each as often, and knows 4096 at most", () => {
  const table = new DeviceTable(new Rng(1));
  for (let i = 0; i < 5000; i++) table.set(endpointOf(i), schedule, 0);
  expect(table.size).toBe(4096);
  const few = new DeviceTable(new Rng(1));
  for (let i = 0; i < 6; i++) few.set(endpointOf(i), schedule, 0);
  const picked = Array.from({ length: 300 }, () =>
    few.pick(2, endpointOf(3), 0).map(({ endpoint }) => endpoint),
  ).flat();
  const counts = [0, 1, 2, 3, 4, 5].map((i) => picked.filter(({ address }) => address === `10.0.0.${i}`).length);
  expect([picked.length, counts[3]]).toEqual([600, 0]);
  expect(Math.min(...counts.toSpliced(3, 1))).toBeGreaterThan(90);
  expect(few.isAwake("10.0.0.9:7946", 0)).toBe(false);
  expect(few.pick(9, endpointOf(9), minute)).toEqual([]);
  // After three periods without a greeting.
  expect([30 * minute, 30 * minute + 1].map((now) => few.pick(9, endpointOf(9), now).length)).toEqual([6, 0]);
});

test("a device that is awake all the time is forgotten by its time awake, if that is longer than its period", () => {
  const table = new DeviceTable(new Rng(1));
  table.set(endpointOf(1), { wokeAt: 0, awakeMs: minute, periodMs: 1 }, minute);
  expect([4 * minute, 4 * minute + 1].map((now) => table.pick(1, endpointOf(2), now).length)).toEqual([1, 0]);
});

test("devices with different periods are awake together sooner or later", () => {
  const other = { ...schedule, wokeAt: 5 * minute };
  expect([areAwakeTogether(schedule, other), areAwakeTogether(schedule, { ...other, periodMs: minute * 11 })]).toEqual([
    false,
    true,
  ]);
});

test("a chunk that was sent is due again after the pause", () => {
  const [source, rng] = [new ChunkSource(2), new Rng(1)];
  source.onSent(1, 100);
  expect([source.isDue(0, 50, 100), source.isDue(1, 50, 149), source.isDue(1, 50, 150)]).toEqual([true, false, true]);
  const offers = Array.from({ length: 60 }, () => new ChunkSource(4).offer(new Uint8Array(1), 0, 0, rng));
  expect(new Set(offers).size).toBe(4);
  expect([0, 1000].map((now) => msSinceWake({ ...schedule, wokeAt: 500 }, now))).toEqual([10 * minute - 500, 500]);
});

test("a book has place for 30 devices", () => {
  const book = new PeerBook(new Rng(1));
  book.merge(
    Array.from({ length: 40 }, (_, i) => device(i)),
    schedule,
  );
  expect(book.size).toBe(30);
});

test("a full table forgets the devices that have not greeted for longest", () => {
  const table = new DeviceTable(new Rng(1));
  for (let i = 0; i < 4096; i++) table.set(endpointOf(i), schedule, 1000);
  table.set(endpointOf(0), schedule, 2000);
  table.set(endpointOf(5000), schedule, 2000);
  expect([0, 1, 2].map((i) => table.isAwake(formatEndpoint(endpointOf(i)), 2000))).toEqual([true, false, true]);
});
