/** Tests the network of a device on loopback: its port, its requests, and what it refuses. */
import { createServer } from "node:net";
import type { Endpoint } from "@hearsay/core";
import { systemPlatform } from "@hearsay/node/platform/platform";
import { MemberlistCodec } from "@hearsay/wire";
import { afterEach, expect, test } from "vitest";
import { loopback } from "../../../../../tests/loopback.ts";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import type { DeviceRequest } from "../protocol/messages.ts";
import { awakeForMs } from "../protocol/schedule.ts";
import { DeviceNetwork, type ReceivedRequest } from "./device-network.ts";
import { deviceSettings } from "./device-options.ts";
import { SleepSchedule } from "./sleep-schedule.ts";

const open: DeviceNetwork[] = [];
afterEach(async () => {
  for (const network of open.splice(0)) await network.close();
});

function deviceOf(name: string, options: object = {}, port = 0) {
  const settings = deviceSettings({
    name,
    seeds: ["10.0.0.1"],
    bind: `${loopback}:0`,
    awakeMs: 1000,
    periodMs: 9000,
    ...options,
  });
  const schedule = new SleepSchedule(name, settings);
  const { logger, lines } = recordingLogger();
  const platform = systemPlatform();
  schedule.wokeAt = platform.scheduler.time.now();
  const parts = { platform, codec: new MemberlistCodec({}), logger };
  const network = new DeviceNetwork(name, port, settings, parts, schedule);
  open.push(network);
  const received: ReceivedRequest[] = [];
  const start = () =>
    network.open((request) => {
      received.push(request);
      void request.answer(Uint8Array.of(0xf2, 7), Uint8Array.of(8));
    });
  return { lines, network, received, schedule, start };
}

const files: DeviceRequest = { kind: "files", name: "app", version: "" };
const at = (port: number): Endpoint => ({ address: loopback, port });

test("a request has the name, the port and the schedule of its sender, and gets the reply", async () => {
  const [a, b] = [deviceOf("a"), deviceOf("b")];
  expect([b.network.isOpen, await b.network.request(at(1), files, 1000)]).toEqual([false, undefined]);
  const { port } = await a.start();
  await b.start();
  expect([...(await b.network.request(at(port), files, 5000))!]).toEqual([0xf2, 7, 8]);
  const { request, sender } = a.received[0]!;
  expect([request, sender.name, sender.port]).toEqual([files, "b", b.network.port]);
  expect([sender.schedule.awakeMs, sender.schedule.periodMs]).toEqual([1000, 9000]);
  expect(awakeForMs(sender.schedule, performance.now())).toBeLessThanOrEqual(1000);
  // On battery it answers no requests, and says so.
  b.schedule.power = "battery";
  await b.network.request(at(port), files, 5000);
  expect(a.received[1]!.sender.port).toBe(0);
  expect([a.network.stats, b.network.stats]).toEqual([
    { requestsSent: 0, requestsAnswered: 2, drops: {} },
    { requestsSent: 2, requestsAnswered: 0, drops: {} },
  ]);
});

test("a device that is about to sleep refuses requests, until its next time awake", async () => {
  const [a, b] = [deviceOf("a"), deviceOf("b")];
  const { port } = await a.start();
  await b.start();
  a.network.refuseRequests();
  expect(await b.network.request(at(port), files, 5000)).toBeUndefined();
  await a.network.close();
  expect([a.network.isOpen, a.network.port]).toEqual([false, port]);
  await a.start();
  expect(a.network.port).toBe(port);
  expect(await b.network.request(at(port), files, 5000)).toBeDefined();
  expect(a.received).toHaveLength(1);
  await b.network.abort();
  expect(await b.network.request(at(port), files, 5000)).toBeUndefined();
});

test("if the port of the last time is taken the device gets another one, unless the program has chosen it", async () => {
  const other = createServer().listen(0, loopback);
  await until(() => other.listening);
  const { port } = other.address() as { port: number };
  const a = deviceOf("a", {}, port);
  expect((await a.start()).port).not.toBe(port);
  expect([a.network.port > 0, a.lines]).toEqual([true, []]);
  const b = deviceOf("b", { bind: `${loopback}:${port}` });
  expect((await b.start()).port).toBe(0);
  expect(b.lines.map(({ level, message }) => `${level} ${message}`)).toEqual([
    expect.stringMatching(/^warn other devices cannot reach this one: bind: .* is in use by another process/),
  ]);
  // It can still ask others.
  expect(await b.network.request(at(a.network.port), files, 5000)).toBeDefined();
  other.close();
});

test("a malformed request is counted, and gets no reply", async () => {
  const [a, b] = [deviceOf("a"), deviceOf("b")];
  const { port } = await a.start();
  const connection = await b.start();
  expect(await connection.request(at(port), Uint8Array.of(0xf2, 99), 5000)).toBeUndefined();
  await until(() => Object.keys(a.network.stats.drops).length > 0);
  expect(a.network.stats).toMatchObject({ requestsAnswered: 0, drops: { "extension-malformed": 1 } });
  expect(a.received).toEqual([]);
});
