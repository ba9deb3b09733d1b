/** A long message outlasts the time limit of its stream while it makes progress. Loopback sockets, with stopped timers. */
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type StreamRequest, streamStepBytes } from "@hearsay/core";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { closeRigs, dial, type Rig, rig } from "../testing/driver-rig.ts";
import { turns, until } from "../testing/fake-machine.ts";

/** More than the buffers of the system hold. */
const longMessage = new Uint8Array(64_000_000);

afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  await closeRigs();
});

/** A driver with a time limit of 2 s, for which the byte 1 ends a message. */
async function start(options?: Parameters<typeof rig>[0]): Promise<Rig> {
  const node = await rig(options);
  node.machine.codec.streamReader = () => ({
    push: (chunk) => (chunk.at(-1) === 1 ? { type: 8, payload: new Uint8Array() } : undefined),
    end: () => ({ error: "stream-truncated" }),
  });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  return node;
}

function owned(socket: Socket): Socket {
  onTestFinished(() => void socket.destroy());
  return socket.on("error", () => {});
}

async function accepted({ at, driver }: Rig) {
  const before = driver.inbound.accepted;
  const peer = owned(connect({ port: at.port, host: at.address, noDelay: true }));
  await until(() => driver.inbound.accepted > before);
  return { peer, isOpen: () => driver.inbound.open > 0 };
}

async function dialled({ machine, driver }: Rig, request: Partial<StreamRequest> = { isTransfer: true }) {
  let peer: Socket | undefined;
  const server = createServer({ noDelay: true }, (socket) => (peer = socket)).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await until(() => server.listening);
  driver.run(() => machine.toDial.push(dial(1, server.address() as AddressInfo, request)));
  await until(() => peer !== undefined && driver.counters.streamBytesSent > 0);
  return { peer: owned(peer!), isOpen: () => machine.ends.length === 0 };
}

async function send({ driver: { counters } }: Rig, peer: Socket, bytes: number): Promise<void> {
  const total = counters.streamBytesReceived + bytes;
  peer.write(new Uint8Array(bytes));
  await until(() => counters.streamBytesReceived === total);
}

/** Runs `work` in each of the first five seconds. Returns the second in which the stream ends. */
async function lifetime(isOpen: () => boolean, work?: () => Promise<void>): Promise<number> {
  let seconds = 0;
  for (; isOpen() && seconds < 30; seconds++) {
    if (seconds < 5) await work?.();
    vi.advanceTimersByTime(1000);
    await turns();
  }
  return seconds;
}

describe.each([
  ["an accepted stream", accepted],
  ["a dialled transfer", dialled],
])("%s", (_, open) => {
  test.each([
    ["lasts while steps arrive, and ends on silence", streamStepBytes, 6],
    ["ends if bytes only trickle", streamStepBytes / 4, 2],
  ])("%s", async (_, bytes, seconds) => {
    const node = await start();
    const { peer, isOpen } = await open(node);
    expect(await lifetime(isOpen, () => send(node, peer, bytes))).toBe(seconds);
  });

  test("lasts while the peer reads, and ends when the peer stops", async () => {
    const node = await start();
    Object.assign(node.machine, { payload: longMessage, answer: longMessage });
    const { peer, isOpen } = await open(node);
    if (open === accepted) peer.write(Uint8Array.of(1));
    const { counters } = node.driver;
    const seconds = await lifetime(isOpen, async () => {
      const before = counters.streamBytesSent;
      peer.resume();
      await until(() => counters.streamBytesSent > before);
      peer.pause();
    });
    expect(seconds).toBeGreaterThan(5);
    expect(isOpen()).toBe(false);
  });
});

test("a dialled stream that is no transfer has a fixed time limit", async () => {
  const node = await start();
  const { peer, isOpen } = await dialled(node, {});
  expect(await lifetime(isOpen, () => send(node, peer, streamStepBytes))).toBe(2);
});

test.each([
  [32_000, 4],
  [1_000_000, 8],
])("after a request of %i bytes, which buffers may still hold, the reply has %i s", async (bytes, seconds) => {
  const node = await start();
  node.machine.payload = new Uint8Array(bytes);
  const { peer, isOpen } = await dialled(node);
  peer.resume();
  await until(() => peer.bytesRead === bytes);
  expect(await lifetime(isOpen)).toBe(seconds);
});

test("at the limit of memory, a stream that has outlasted one time limit yields to a new one", async () => {
  const node = await start({ maxInboundBytes: streamStepBytes });
  await send(node, (await accepted(node)).peer, streamStepBytes);
  const later = performance.now() + 2000;
  vi.spyOn(performance, "now").mockReturnValue(later);
  (await accepted(node)).peer.write(Uint8Array.of(1));
  await until(() => node.machine.requests.length === 1);
  expect(node.machine.requestErrors).toEqual(["queue-full"]);
});
