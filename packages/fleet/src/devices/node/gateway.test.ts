/** Tests how a gateway answers devices, with a protocol machine that records its answers. */

import { filePrefix } from "@hearsay/features/state/protocol/config/reserved-keys";
import { Scheduler } from "@hearsay/node/time/scheduler";
import { afterEach, expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { GatewayRollouts } from "../../rollouts/node/gateways/gateway-rollouts.ts";
import { recordsOf } from "../../rollouts/node/model/records.ts";
import { FakeRecords } from "../../rollouts/node/testing/fake-records.ts";
import { DeviceKeys } from "../protocol/device-keys.ts";
import {
  type DeviceRequest,
  decodeFilesReply,
  decodeGreetingReply,
  encodeDeviceRequest,
  type GreetingReply,
} from "../protocol/messages.ts";
import { DeviceGateway } from "./gateway.ts";
import { homeGateway } from "./home-gateway.ts";

const open: DeviceGateway[] = [];
afterEach(() => {
  for (const gateway of open.splice(0)) gateway.close();
});

/** @param others names of further gateways */
function stand(others: readonly string[]) {
  const pool = new FakeRecords();
  const { time } = pool;
  const { logger, lines } = recordingLogger();
  const answers = new Map<number, Uint8Array | undefined>();
  const refused: number[] = [];
  const state = { hasJoined: true, failure: undefined as Error | undefined, closed: false };
  const names = ["me", ...others];
  const machine = {
    name: "me",
    serf: {
      members: () => [...pool.members.values()],
      member: (name: string) =>
        names.includes(name) && { endpoint: { address: "10.0.0.1", port: 1 + names.indexOf(name) } },
    },
    scope: {
      peers: { living: () => others },
      drop: () => {},
      answer: (request: number, head: Uint8Array | undefined, _data?: Uint8Array, done?: () => void) => {
        if (done) answers.set(request, head);
        else refused.push(request);
        done?.();
      },
    },
  };
  pool.join("me");
  const service = { publications: { check: async () => {}, list: () => [] } };
  const commands = {
    get closed() {
      return state.closed;
    },
    run: <T>(command: (now: number) => T) => command(time.now()),
  };
  const gateway = new DeviceGateway(
    {
      machine,
      commands,
      keys: new DeviceKeys(),
      logger,
      state: pool.port("me"),
      hasJoined: () => state.hasJoined,
      platform: { scheduler: new Scheduler(time), newRng: () => ({ uint32: () => 7 }) },
      files: {
        serve: async () => {
          if (state.failure) throw state.failure;
          return service;
        },
      },
    } as never,
    (gateways) =>
      new GatewayRollouts({
        self: "me",
        scheduler: new Scheduler(time),
        logger,
        gateways,
        homeOf: homeGateway,
        records: recordsOf(pool.port("me"), () => [...pool.members.values()]),
        hasJoined: () => state.hasJoined,
        meanOf: () => undefined,
        prefetch: async () => undefined,
      }),
  );
  open.push(gateway);
  let id = 0;
  const send = async (name: string, port: number, request: DeviceRequest, address = "10.9.0.1") => {
    const sender = { name, port, schedule: { wokeAt: time.now(), awakeMs: 1000, periodMs: 10_000 } };
    const body = encodeDeviceRequest(sender, request, time.now());
    gateway.onRequest({ type: "device-request", id: ++id, from: { address, port: 999 }, body } as never);
    await turns();
    return answers.get(id);
  };
  const greet = async (name: string, port = 0, isHomeSilent = false, address?: string): Promise<GreetingReply> => {
    const request = { kind: "greeting", isHomeSilent, report: new Uint8Array(0), peers: [] } as const;
    return decodeGreetingReply((await send(name, port, request, address))!, time.now())!;
  };
  return { answers, gateway, greet, lines, pool, refused, send, state, time };
}

/** A device whose home is this gateway. */
const guestOf = (home: string, gateways: readonly string[]) =>
  Array.from({ length: 1000 }, (_, i) => `d${i}`).find((name) => homeGateway(name, gateways) === home)!;

test("a device learns of its home gateway, and of up to three gateways", async () => {
  const others = ["b", "c", "d", "e", "f"];
  const all = ["me", ...others];
  const { greet } = stand(others);
  const own = await greet(guestOf("me", all));
  expect([own.isHome, own.isGateway, own.peers.length]).toEqual([true, true, 3]);
  const guest = await greet(guestOf("d", all));
  expect([guest.isHome, guest.peers.length, guest.peers[0]!.endpoint]).toEqual([
    false,
    3,
    { address: "10.0.0.1", port: 4 },
  ]);
  expect(new Set(guest.peers.map(({ endpoint }) => endpoint.port)).size).toBe(3);
  const stranded = await greet(guestOf("d", all), 0, true);
  expect(stranded.isHome).toBe(true);
  expect((await stand([]).greet("x")).peers).toEqual([]);
});

test("a device learns of up to eight others that answer requests and are awake", async () => {
  const { greet, time } = stand([]);
  for (let port = 1; port <= 12; port++) await greet(`d${port}`, port);
  expect((await greet("d1", 1)).peers.map(({ endpoint }) => endpoint.port)).not.toContain(1);
  expect((await greet("x")).peers).toHaveLength(8);
  time.advance(1500);
  expect((await greet("x")).peers).toEqual([]);
});

test("a name that several devices have is reported", async () => {
  const { greet, lines, time } = stand([]);
  const greetFrom = async (name: string, ...numbers: number[]) => {
    for (const number of numbers) await greet(name, 0, false, `10.9.0.${number}`);
  };
  // A device that changes its network.
  await greetFrom("mobile", 1, 1, 2, 1);
  time.advance(60_000);
  await greetFrom("mobile", 3, 4);
  expect(lines).toEqual([]);
  await greetFrom("copy", 1, 2, 3, 4, 5);
  const text =
    "multiple devices share the name copy (at 10.9.0.1, 10.9.0.2, 10.9.0.3) and are counted as one; delete device.json in each device's folder, or give each its own -name";
  expect(lines).toMatchObject([{ level: "warn", message: text, fields: { condition: "device-name-shared" } }]);
  time.advance(60_000);
  await greetFrom("copy", 1, 2, 3);
  expect(lines).toHaveLength(2);
});

test("the checksum changes when a file is published, a second later at most", async () => {
  const { greet, pool, time } = stand([]);
  const empty = (await greet("x")).files;
  const publish = (name: string, value: number) => {
    const key = `${filePrefix}${name}`;
    pool.shared.set(key, { key, value: Uint8Array.of(value), writer: "a", ms: 0 });
  };
  publish("a", 1);
  pool.shared.set("other", { key: "other", value: Uint8Array.of(3), writer: "a", ms: 0 });
  time.advance(999);
  expect((await greet("x")).files).toBe(empty);
  time.advance(1);
  const one = (await greet("x")).files;
  publish("b", 2);
  time.advance(1000);
  const two = (await greet("x")).files;
  pool.shared.delete(`${filePrefix}b`);
  time.advance(1000);
  expect([empty, (await greet("x")).files, new Set([empty, one, two]).size]).toEqual([0, one, 3]);
});

test("a node that has not found its pool does not say which files there are", async () => {
  const { send, state } = stand([]);
  const request = { kind: "files", name: "", version: "" } as const;
  expect(decodeFilesReply((await send("x", 0, request))!)).toEqual({ files: 0, manifests: [] });
  state.hasJoined = false;
  expect(await send("x", 0, request)).toBeUndefined();
});

test("an error leaves devices without an answer, and is reported once a minute", async () => {
  const { answers, lines, send, state } = stand([]);
  state.failure = new Error("the folder is full");
  for (let i = 0; i < 3; i++) expect(await send("x", 0, { kind: "files", name: "", version: "" })).toBeUndefined();
  expect([answers.size, lines.map(({ level, message }) => `${level} ${message}`)]).toEqual([
    3,
    ["warn cannot respond to devices: the folder is full"],
  ]);
});

test("malformed requests are refused, and a closed node answers none", async () => {
  const { answers, gateway, greet, refused, state } = stand([]);
  gateway.onRequest({
    type: "device-request",
    id: 50,
    from: { address: "10.9.0.1", port: 1 },
    body: new Uint8Array(3),
  } as never);
  expect(refused).toEqual([50]);
  state.closed = true;
  await greet("x").catch(() => {});
  expect(answers.size).toBe(0);
});
