import { createSocket } from "node:dgram";
import { connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Endpoint } from "@hearsay/core";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { needsIpv6 } from "../../../../tests/needs.ts";
import { NodeError } from "../api/errors.ts";
import { closeRigs, dial, type Rig, rig } from "../testing/driver-rig.ts";
import { turns, until } from "../testing/fake-machine.ts";
import { FakeTime } from "../testing/fake-time.ts";
import { Scheduler } from "../time/scheduler.ts";
import { openSockets } from "./sockets.ts";

afterEach(async () => {
  vi.useRealTimers();
  await closeRigs();
});

/** From now on the deadlines of streams depend on `vi.advanceTimersByTime` alone. Sockets work as usual. */
const stopTimers = () => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
/** Keeps accepted streams from ageing: at a limit, the driver closes an old stream for a new one. */
const stopClock = () => {
  const now = performance.now();
  return vi.spyOn(performance, "now").mockReturnValue(now);
};

describe("sockets", () => {
  test("UDP and TCP share one free port, on IPv4 and IPv6", needsIpv6, async () => {
    for (const address of ["127.0.0.1", "::1", "0.0.0.0", "::"]) {
      const sockets = await openSockets(address, 0);
      expect(sockets.udp.address().port).toBe(sockets.port);
      expect((sockets.tcp.address() as { port: number }).port).toBe(sockets.port);
      sockets.udp.close();
      sockets.tcp.close();
    }
  });

  test("a taken port, UDP or TCP, is one clear line, and nothing stays open", async () => {
    const { at } = await rig();
    await expect(openSockets(at.address, at.port)).rejects.toMatchObject({
      name: "NodeError",
      code: "ADDRESS_IN_USE",
      message: `bind: ${at.address}:${at.port} (UDP) is in use by another process; stop that process, or use another port (port 0 picks a free one)`,
      cause: { code: "EADDRINUSE" },
    });
    const server = createServer().listen(0, "127.0.0.1");
    await until(() => server.listening);
    const { port } = server.address() as { port: number };
    const error = await openSockets("127.0.0.1", port).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(NodeError);
    expect(error).toMatchObject({ code: "ADDRESS_IN_USE" });
    expect((error as Error).message).toContain("(TCP)");
    server.close();
    // The UDP socket was closed.
    await until(() => !server.listening);
    const again = await openSockets("127.0.0.1", port);
    again.udp.close();
    again.tcp.close();
  });

  test("a foreign address", async () => {
    await expect(openSockets("192.0.2.1", 0)).rejects.toMatchObject({ code: "ADDRESS_NOT_AVAILABLE" });
  });
});

describe("packets", () => {
  test("are sent unchanged and in order", async () => {
    const a = await rig();
    const b = await rig();
    a.driver.run(() => {
      for (let i = 0; i < 100; i++) a.machine.toSend.push({ to: b.at, bytes: Uint8Array.of(i, 1, 2, 3) });
    });
    await until(() => b.machine.packets.length === 100);
    expect(b.machine.packets.map((packet) => packet.bytes[0])).toEqual(Array.from({ length: 100 }, (_, i) => i));
    expect(b.machine.packets[0]!.from).toEqual(a.at);
    expect(a.driver.counters).toMatchObject({ packetsSent: 100, bytesSent: 400 });
    expect(b.driver.counters).toMatchObject({ packetsReceived: 100, bytesReceived: 400 });
  });

  test("packets caused by a packet are sent at once", async () => {
    const a = await rig();
    const b = await rig();
    b.machine.onPacket = (from, bytes) => {
      b.machine.toSend.push({ to: { address: from.address, port: from.port }, bytes: bytes.slice() });
      b.machine.events.push({ type: "echoed" });
    };
    a.driver.run(() => a.machine.toSend.push({ to: b.at, bytes: Uint8Array.of(7) }));
    await until(() => a.machine.packets.length === 1);
    expect(b.events).toEqual([{ type: "echoed" }]);
  });

  test("an IPv4 peer of a dual-stack socket reads as IPv4, and is answered", needsIpv6, async () => {
    stopTimers();
    const six = await rig({}, "::");
    const four = await rig();
    six.machine.onPacket = (from, bytes) =>
      six.machine.toSend.push({ to: { address: from.address, port: from.port }, bytes: bytes.slice() });
    four.driver.run(() =>
      four.machine.toSend.push({ to: { address: "127.0.0.1", port: six.at.port }, bytes: Uint8Array.of(9) }),
    );
    await until(() => four.machine.packets.length === 1);
    expect(six.machine.packets[0]!.from).toEqual(four.at);
    // And over TCP.
    four.driver.run(() => four.machine.toDial.push(dial(1, { address: "127.0.0.1", port: six.at.port })));
    await until(() => six.machine.requests.length === 1);
  });

  test("packets that the system refuses are send failures: wrong family, port 0, no address", async () => {
    const a = await rig();
    const bad = [
      { address: "::1", port: a.at.port },
      { address: "127.0.0.1", port: 0 },
      { address: "", port: a.at.port },
      { address: "127.0.0.1", port: 70000 },
    ];
    a.driver.run(() => {
      for (const to of bad) a.machine.toSend.push({ to, bytes: Uint8Array.of(1) });
    });
    await until(() => a.machine.sendFailures.length === bad.length);
    expect(a.driver.counters.sendFailures).toBe(bad.length);
  });

  test("a command while the machine is running is refused, and has no other effect", async () => {
    const a = await rig();
    const b = await rig();
    const refused: unknown[] = [];
    const command = () => {
      try {
        b.driver.run(() => b.machine.calls.push("wish"));
      } catch (error) {
        refused.push(error);
      }
    };
    b.machine.onPacket = command;
    b.machine.onTimeout = command;
    b.driver.run((now) => {
      command();
      b.machine.deadline = now;
    });
    await until(() => refused.length === 2);
    a.driver.run(() => a.machine.toSend.push({ to: b.at, bytes: Uint8Array.of(1) }));
    await until(() => refused.length === 3);
    for (const error of refused) expect(error).toMatchObject({ name: "NodeError", code: "REENTRANT" });
    expect(b.machine.calls).not.toContain("wish");
    b.driver.run(() => {
      b.machine.calls.push("later");
    });
    expect(b.machine.calls).toContain("later");
    expect(() =>
      b.driver.run(() => {
        throw new Error("a wish");
      }),
    ).toThrow("a wish");
    b.driver.run(() => {});
  });

  test("a machine that throws while it is drained after a command is stopped", async () => {
    const failures: unknown[] = [];
    const a = await rig({ onFailure: (error) => void failures.push(error) });
    a.machine.pollStream = () => {
      throw new Error("bug");
    };
    a.driver.run(() => {});
    expect(failures).toEqual([expect.objectContaining({ message: "bug" })]);
    expect(a.driver.closed).toBe(true);
  });

  test("an event listener may run commands; they are drained, and events stay in order", async () => {
    const b = await rig();
    const seen: string[] = [];
    const a: Rig = await rig({
      onEvent: (event) => {
        seen.push(event.type);
        if (event.type !== "first") return;
        a.driver.run(() => {
          a.machine.events.push({ type: "third" });
          a.machine.toSend.push({ to: b.at, bytes: Uint8Array.of(1) });
        });
      },
    });
    a.driver.run(() => a.machine.events.push({ type: "first" }, { type: "second" }));
    expect(seen).toEqual(["first", "second", "third"]);
    await until(() => b.machine.packets.length === 1);
  });
});

describe("time", () => {
  test("wakes the machine at its deadline, and not when there is none", async () => {
    const time = new FakeTime();
    const scheduler = new Scheduler(time);
    const a = await rig({ scheduler });
    const asked = a.driver.now() + 30;
    a.driver.run(() => {
      a.machine.deadline = asked;
    });
    time.advance(29);
    expect(a.machine.timeouts).toEqual([]);
    time.advance(10_000);
    expect(a.machine.timeouts).toEqual([asked + 1]);
    expect(scheduler.wakeUps).toBe(1);
  });

  test("a deferred timeout is handled when a packet arrives, without a wake-up; one that is not due is not", async () => {
    const scheduler = new Scheduler();
    const [a, b] = [await rig({ scheduler }), await rig()];
    a.machine.slackMs = 60_000;
    const send = () => b.driver.run(() => void b.machine.toSend.push({ to: a.at, bytes: Uint8Array.of(1) }));
    a.driver.run((now) => {
      a.machine.deadline = now + 30_000;
    });
    send();
    await until(() => a.machine.packets.length === 1);
    expect(a.machine.timeouts).toEqual([]);
    a.driver.run((now) => {
      a.machine.deadline = now - 1;
    });
    send();
    await until(() => a.machine.packets.length === 2);
    expect(a.machine.calls.slice(-2)).toEqual(["packet", "timeout"]);
    expect(a.machine.timeouts[0]).toBe(a.machine.packets[1]!.now);
    expect(scheduler.wakeUps).toBe(0);
  });

  test("after a blocked event loop, packets that waited come before the timeout, in order", async () => {
    const a = await rig();
    const sender = createSocket("udp4");
    // A connected socket sends during the call, so the packets wait in the receiver's buffer while the event loop is blocked.
    await new Promise<void>((resolve) => sender.connect(a.at.port, a.at.address, resolve));
    a.driver.run((now) => {
      a.machine.deadline = now + 50;
    });
    for (let i = 0; i < 100; i++) sender.send(Uint8Array.of(i));
    const end = performance.now() + 200;
    while (performance.now() < end);
    await until(() => a.machine.calls.includes("timeout"));
    const before = a.machine.packets.slice(0, a.machine.calls.indexOf("timeout"));
    expect(before.map(({ bytes }) => bytes[0])).toEqual(Array.from({ length: 100 }, (_, i) => i));
    sender.close();
  });
});

describe("streams that the machine requests", () => {
  beforeEach(stopTimers);

  test("the payload is sent and the reply received in one exchange", async () => {
    const a = await rig();
    const b = await rig();
    a.machine.payload = Uint8Array.of(2, 10, 11);
    b.machine.answer = Uint8Array.of(3, 1, 2, 3);
    a.driver.run(() => a.machine.toDial.push(dial(5, b.at)));
    await until(() => a.machine.replies.length === 1);
    expect(b.machine.requests).toEqual([{ type: 8, payload: Uint8Array.of(10, 11) }]);
    expect(a.machine.replies).toEqual([{ id: 5, message: { type: 8, payload: Uint8Array.of(1, 2, 3) } }]);
    expect(a.machine.ends).toEqual([]);
  });

  test("without a reply it succeeds when the peer has received the payload", async () => {
    const a = await rig();
    const b = await rig();
    a.driver.run(() => a.machine.toDial.push(dial(6, b.at, { kind: "user", reply: false })));
    await until(() => a.machine.ends.length === 1);
    expect(a.machine.ends).toEqual([{ id: 6, reason: undefined }]);
    expect(b.machine.requests).toHaveLength(1);
  });

  test("failures: refused, no address, closed without an answer, timeout, no longer needed", async () => {
    const a = await rig();
    const b = await rig();
    const silent = createServer(() => {}).listen(0, "127.0.0.1");
    await until(() => silent.listening);
    const silentAt = { address: "127.0.0.1", port: (silent.address() as { port: number }).port };
    const gone = await rig();
    await gone.driver.close();
    a.driver.run(() => {
      a.machine.toDial.push(
        dial(1, gone.at),
        dial(2, { address: "", port: 7946 }),
        dial(3, b.at),
        dial(4, silentAt, { timeoutMs: 50 }),
      );
    });
    await until(() => a.machine.ends.length === 3 && a.machine.calls.includes("payload 4"));
    vi.advanceTimersByTime(50);
    await until(() => a.machine.ends.length === 4);
    const reasons = Object.fromEntries(a.machine.ends.map((end) => [end.id, end.reason]));
    expect(reasons).toEqual({ 1: "refused", 2: "connect", 3: "closed", 4: "timeout" });
    a.machine.payload = undefined;
    a.driver.run(() => a.machine.toDial.push(dial(5, b.at)));
    await until(() => a.machine.ends.length === 5);
    expect(a.machine.ends[4]).toEqual({ id: 5, reason: "aborted" });
    silent.close();
  });

  test("the connection is closed after every outcome: timeout, invalid answer, answer, no longer needed", async () => {
    const a = await rig();
    const sockets: Socket[] = [];
    let answer: Uint8Array | undefined;
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      sockets.push(socket);
      socket.on("error", () => {}).resume();
      if (answer) socket.write(answer);
    }).listen(0, "127.0.0.1");
    await until(() => server.listening);
    const to = { address: "127.0.0.1", port: (server.address() as { port: number }).port };
    for (const [id, payload, bytes] of [
      [1, Uint8Array.of(1, 5), undefined],
      [2, Uint8Array.of(1, 5), Uint8Array.of(255)],
      [3, Uint8Array.of(1, 5), Uint8Array.of(1, 6)],
      [4, undefined, undefined],
    ] as const) {
      a.machine.payload = payload;
      answer = bytes;
      a.driver.run(() => a.machine.toDial.push(dial(id, to)));
      await until(() => a.machine.calls.includes(`payload ${id}`) && sockets.length === id);
      if (id === 1) vi.advanceTimersByTime(2000);
      await until(() => a.machine.ends.length + a.machine.replies.length === id);
      await until(() => sockets[id - 1]!.readableEnded || sockets[id - 1]!.destroyed, `the end of stream ${id}`);
    }
    expect(a.machine.ends.map(({ reason }) => reason)).toEqual(["timeout", "unknown-type", "aborted"]);
    for (const socket of sockets) socket.destroy();
    server.close();
  });

  test("a ping has one deadline from the request on; a state exchange gets the time again once it is connected", async () => {
    const a = await rig();
    let connected = 0;
    const silent = createServer((socket) => socket.on("error", () => {}).once("data", () => connected++));
    silent.listen(0, "127.0.0.1");
    await until(() => silent.listening);
    const to = { address: "127.0.0.1", port: (silent.address() as { port: number }).port };
    a.machine.payload = Uint8Array.of(1, 5);
    a.driver.run(() => a.machine.toDial.push(dial(1, to, { kind: "push-pull" }), dial(2, to, { kind: "ping" })));
    // Connecting takes 1500 of the 2000 ms.
    vi.advanceTimersByTime(1500);
    await until(() => connected === 2);
    vi.advanceTimersByTime(499);
    expect(a.machine.ends).toEqual([]);
    vi.advanceTimersByTime(1);
    expect(a.machine.ends).toEqual([{ id: 2, reason: "timeout" }]);
    vi.advanceTimersByTime(1499);
    expect(a.machine.ends).toHaveLength(1);
    vi.advanceTimersByTime(1);
    expect(a.machine.ends[1]).toEqual({ id: 1, reason: "timeout" });
    silent.close();
  });

  test("a peer that sends its answer slowly is disconnected at the deadline", async () => {
    const a = await rig();
    let dripping: Socket | undefined;
    const server = createServer((socket) => {
      socket
        .on("error", () => {})
        .once("data", () => {
          dripping = socket;
        });
    }).listen(0, "127.0.0.1");
    await until(() => server.listening);
    const to = { address: "127.0.0.1", port: (server.address() as { port: number }).port };
    a.machine.payload = Uint8Array.of(1, 5);
    a.driver.run(() => a.machine.toDial.push(dial(1, to)));
    await until(() => dripping !== undefined);
    for (let i = 0; i < 20; i++) {
      expect(a.machine.ends).toEqual([]);
      dripping!.write(Uint8Array.of(200));
      await turns();
      vi.advanceTimersByTime(100);
    }
    expect(a.machine.ends).toEqual([{ id: 1, reason: "timeout" }]);
    server.close();
  });
});

describe("accepted streams", () => {
  beforeEach(stopTimers);

  const client = (to: Endpoint): Socket & { gone?: boolean } => {
    const socket: Socket & { gone?: boolean } = connect(to.port, to.address);
    socket.on("error", () => {});
    socket.on("close", () => {
      socket.gone = true;
    });
    return socket;
  };

  test("a request byte by byte is answered, and the stream closed", async () => {
    const a = await rig();
    a.machine.answer = Uint8Array.of(1, 77);
    const socket = client(a.at);
    const got: number[] = [];
    socket.on("data", (chunk: Buffer) => got.push(...chunk));
    for (const byte of [3, 1, 2, 3]) {
      socket.write(Uint8Array.of(byte));
      await sleep(3);
    }
    await until(() => socket.gone === true);
    expect(got).toEqual([1, 77]);
    expect(a.machine.requests).toEqual([{ type: 8, payload: Uint8Array.of(1, 2, 3) }]);
  });

  test("a peer that ends its side first still gets its answer", async () => {
    const a = await rig();
    a.machine.answer = Uint8Array.of(1, 77);
    const socket = client(a.at);
    const got: number[] = [];
    socket.on("data", (chunk: Buffer) => got.push(...chunk));
    socket.end(Uint8Array.of(1, 5));
    await until(() => socket.gone === true);
    expect(got).toEqual([1, 77]);
  });

  test("silent and slow peers are disconnected at the deadline, which counts from the start of the connection", async () => {
    const a = await rig();
    const silent = client(a.at);
    const dripping = client(a.at);
    await until(() => a.driver.inbound.open === 2);
    for (let i = 0; i < 20; i++) {
      expect([silent.gone, dripping.gone]).toEqual([undefined, undefined]);
      dripping.write(Uint8Array.of(100));
      await turns();
      vi.advanceTimersByTime(100);
    }
    await until(() => silent.gone === true && dripping.gone === true);
    expect(a.machine.requests).toEqual([]);
    // Only the peer that has sent something is counted as an error.
    expect(a.machine.requestErrors).toEqual(["stream-truncated"]);
  });

  test("garbage and half a message are reported with their reason; connect-and-close is not", async () => {
    const a = await rig();
    client(a.at).write(Uint8Array.of(255));
    await until(() => a.machine.requestErrors.length === 1);
    client(a.at).end(Uint8Array.of(9, 1));
    await until(() => a.machine.requestErrors.length === 2);
    const check = client(a.at);
    check.end();
    await until(() => check.gone === true);
    expect(a.machine.requestErrors).toEqual(["unknown-type", "stream-truncated"]);
  });

  test("a peer that does not close the stream after its answer is disconnected", async () => {
    const a = await rig();
    const socket = connect({ port: a.at.port, host: a.at.address, allowHalfOpen: true });
    socket.on("error", () => {});
    let ended = false;
    socket.on("end", () => {
      ended = true;
    });
    socket.resume();
    socket.write(Uint8Array.of(1, 5));
    await until(() => ended);
    for (let i = 0; i < 10; i++) {
      socket.write(Uint8Array.of(1));
      await turns();
      expect(a.driver.inbound.open).toBe(1);
      vi.advanceTimersByTime(100);
    }
    await until(() => a.driver.inbound.open === 0, "the cut");
    socket.destroy();
  });

  test("a peer that continues to send after its request is disconnected", async () => {
    // Disconnected because of the number of bytes, not by a deadline.
    const a = await rig();
    const socket = connect({ port: a.at.port, host: a.at.address, allowHalfOpen: true });
    socket.on("error", () => {});
    let gone = false;
    socket.on("close", () => {
      gone = true;
    });
    socket.resume();
    socket.write(Uint8Array.of(1, 5));
    await until(() => a.machine.requests.length === 1);
    const flood = setInterval(() => socket.writable && socket.write(new Uint8Array(50_000)), 1);
    await until(() => gone, "the cut");
    clearInterval(flood);
  });

  test("streams and bytes are capped", async () => {
    using _ = stopClock();
    const a = await rig({ maxInboundStreams: 3, maxInboundBytes: 100 });
    const idle = [client(a.at), client(a.at), client(a.at)];
    await until(() => a.driver.inbound.open === 3);
    const fourth = client(a.at);
    await until(() => fourth.gone === true);
    expect(idle.some((socket) => socket.gone)).toBe(false);
    expect(a.driver.inbound.refused).toBe(1);
    idle[0]!.write(new Uint8Array(90).fill(254));
    idle[1]!.write(new Uint8Array(90).fill(254));
    await until(() => a.machine.requestErrors.length === 1);
    expect(a.machine.requestErrors).toEqual(["queue-full"]);
    for (const socket of idle) socket.destroy();
    await until(() => a.driver.inbound.open === 0);
  });

  test("an address with most of the streams does not keep out another one", needsIpv6, async () => {
    using _ = stopClock();
    // The wildcard is reachable from two addresses: 127.0.0.1 and ::1.
    const both = await rig({ maxInboundStreams: 3 }, "::");
    const a = { ...both, at: { ...both.at, address: "127.0.0.1" } };
    const greedy = [client(a.at), client(a.at), client(a.at)];
    await until(() => a.driver.inbound.open === 3);
    const other = connect({ port: a.at.port, host: "::1" });
    await until(() => greedy.some(({ gone }) => gone) && a.driver.inbound.accepted === 4);
    expect(other.closed).toBe(false);
    const fourth = client(a.at);
    await until(() => fourth.gone === true);
    expect(other.closed).toBe(false);
    for (const socket of [...greedy, other]) socket.destroy();
    await until(() => a.driver.inbound.open === 0);
  });

  test("the bytes of connections that were reset are free again", async () => {
    const a = await rig({ maxInboundBytes: 100 });
    for (let i = 0; i < 5; i++) {
      const half = client(a.at);
      half.write(new Uint8Array(90).fill(254));
      await until(() => a.driver.inbound.open === 1);
      await turns();
      half.resetAndDestroy();
      await until(() => a.driver.inbound.open === 0);
    }
    expect(a.machine.requestErrors).toEqual([]);
  });
});

describe("closing", () => {
  test("closes all streams, sockets and timers", async () => {
    const before = process.getActiveResourcesInfo().filter((kind) => kind !== "Immediate").length;
    const a = await rig();
    const b = await rig();
    const silent = createServer(() => {}).listen(0, "127.0.0.1");
    await until(() => silent.listening);
    const socket = connect(a.at.port, a.at.address);
    socket.on("error", () => {});
    a.driver.run(() => {
      a.machine.deadline = a.driver.now() + 10_000;
      a.machine.toSend.push({ to: b.at, bytes: Uint8Array.of(1) });
      a.machine.toDial.push(dial(1, { address: "127.0.0.1", port: (silent.address() as { port: number }).port }));
    });
    await until(() => a.driver.inbound.open === 1 && b.machine.packets.length === 1);
    const calls = a.machine.calls.length;
    await Promise.all([a.driver.close(), a.driver.close(), b.driver.close()]);
    silent.close();
    socket.destroy();
    await until(
      () =>
        process.getActiveResourcesInfo().filter((kind) => !["Immediate", "Timeout"].includes(kind)).length <= before,
    );
    expect(a.machine.calls.length).toBe(calls);
    expect(a.machine.ends).toEqual([]);
  });
});
