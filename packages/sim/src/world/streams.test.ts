import { Rng } from "@hearsay/core";
import { encodeUtf8 } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { ScriptedMachine } from "../testing/scripted-machine.ts";
import type { NetworkConditions } from "./network.ts";
import type { SimNode } from "./sim-node.ts";
import { World } from "./world.ts";

type Node = SimNode<ScriptedMachine, string>;

/** Two nodes 10 ms apart: a connects, b answers "yes". */
function pair(network: NetworkConditions = {}, seed = 1) {
  const world = new World<ScriptedMachine, string>({
    seed,
    network: { latency: { kind: "constant", ms: 10 }, ...network },
  });
  const add = (host: number): Node => {
    const node = world.add(new ScriptedMachine(world.fidelity.codec), { address: `10.0.0.${host}`, port: 7946 });
    node.machine.log.length = 0;
    return node;
  };
  const a = add(1);
  const b = add(2);
  const dial = (options: Parameters<ScriptedMachine["dial"]>[2] = {}) =>
    world.act(a, (machine) => machine.dial(b.endpoint, "question", options));
  return { world, a, b, dial };
}

describe("a stream", () => {
  it("connects in one round trip, and takes another for request and reply", () => {
    const { world, a, b, dial } = pair();
    dial();
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected", "40 told yes"]);
    expect(b.machine.log).toEqual(["30 asked question"]);
    expect(a.traffic).toMatchObject({ streamsOpened: 1, packetsSent: 0 });
    expect(a.traffic.streamBytesSent).toBe(b.machine.codec.encodeStream(user("question"), true).length);
    expect(b.traffic.streamBytesSent).toBe(b.machine.codec.encodeStream(user("yes"), false).length);
  });

  it("without a reply ends successfully when the request has arrived", () => {
    const { world, a, b, dial } = pair();
    dial({ reply: false });
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected", "30 over well"]);
    expect(b.machine.log).toEqual(["30 asked question"]);
  });

  it("without a reply from the peer is reported as closed", () => {
    const { world, a, b, dial } = pair();
    b.machine.answer = undefined;
    dial();
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected", "40 over closed"]);
  });

  it("that is withdrawn after connecting sends nothing", () => {
    const { world, a, b, dial } = pair();
    a.machine.withdrawsStream = true;
    dial();
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected"]);
    expect(b.machine.log).toEqual([]);
  });

  it("with a request or a reply that cannot be read ends, and both sides learn why", () => {
    const garbage = () => Uint8Array.of(0xff, 0xff);
    const request = pair();
    request.a.machine.streamPayload = garbage;
    request.dial();
    request.world.run(5000);
    expect([request.a.machine.log, request.b.machine.log]).toEqual([["40 over closed"], ["30 refuses unknown-type"]]);
    const reply = pair();
    reply.b.machine.handleStreamRequest = () => ({ bytes: garbage() });
    reply.dial();
    reply.world.run(5000);
    expect(reply.a.machine.log).toEqual(["20 connected", "40 over unknown-type"]);
  });

  it("takes the transmission time of its bytes", () => {
    const { world, a, b } = pair({ bandwidth: { bytesPerSecond: 100_000, queueBytes: 1_000_000 } });
    world.act(a, (machine) => machine.dial(b.endpoint, "x".repeat(50_000), { timeoutMs: 5000 }));
    world.run(5000);
    const asked = Number.parseFloat(b.machine.log[0]!);
    // Slow start adds two round trips.
    expect(asked).toBeGreaterThan(570);
    expect(asked).toBeLessThan(571);
  });
});

describe("a connection", () => {
  it("to a host without the process is refused after a round trip", () => {
    const { world, a, b, dial } = pair();
    world.crash(b);
    dial();
    world.run(5000);
    expect(a.machine.log).toEqual(["20 over refused"]);
  });

  it.each(["user", "ping", "push-pull"] as const)("to a host that is down times out (%s)", (kind) => {
    const { world, a, b, dial } = pair();
    world.crash(b, { host: true });
    dial({ kind });
    world.run(5000);
    expect(a.machine.log).toEqual(["1000 over timeout"]);
  });

  it("to an unused address times out", () => {
    const { world, a } = pair();
    world.act(a, (machine) => machine.dial({ address: "10.9.9.9", port: 7946 }, "question"));
    world.run(5000);
    expect(a.machine.log).toEqual(["1000 over timeout"]);
  });

  it.each([
    ["there", (from: Node, to: Node) => [from, to] as const],
    ["back", (from: Node, to: Node) => [to, from] as const],
  ])("times out when the way %s is cut", (_name, way) => {
    const { world, a, b, dial } = pair();
    world.network.cut(...way(a, b));
    dial();
    world.run(5000);
    expect(a.machine.log).toEqual(["1000 over timeout"]);
    expect(b.machine.log).toEqual([]);
  });
});

describe("a link that is cut during an exchange", () => {
  it("does not stop a request in transit, but the reply is lost", () => {
    const { world, a, b, dial } = pair();
    dial();
    world.run(25);
    world.network.cut(b, a);
    world.run(5000);
    expect(b.machine.log).toEqual(["30 asked question"]);
    // The timeout for connecting has passed; the one for writing and reading began at 20.
    expect(a.machine.log).toEqual(["20 connected", "1020 over timeout"]);
  });

  it("before the request is written loses the request", () => {
    const { world, a, b, dial } = pair();
    dial();
    world.run(15);
    world.network.cut(a, b);
    world.run(5000);
    expect(b.machine.log).toEqual([]);
    expect(a.machine.log).toEqual(["20 connected", "1020 over timeout"]);
  });
});

describe("the timeout", () => {
  const slow = { latency: { kind: "constant", ms: 300 } } as const;

  it("applies separately to connecting, and to writing and reading", () => {
    const { world, a, dial } = pair(slow);
    dial({ timeoutMs: 700 });
    world.run(5000);
    expect(a.machine.log).toEqual(["600 connected", "1200 told yes"]);
  });

  it("of a ping covers the whole exchange, and a later reply is ignored", () => {
    const { world, a, b, dial } = pair(slow);
    dial({ timeoutMs: 700, kind: "ping" });
    world.run(5000);
    expect(a.machine.log).toEqual(["600 connected", "700 over timeout"]);
    expect(b.machine.log).toEqual(["900 asked question"]);
  });

  it("may expire before the reply: the peer has processed the request, the requester not the reply", () => {
    const { world, a, b, dial } = pair();
    dial({ timeoutMs: 25 });
    world.run(22);
    world.network.set(slow);
    world.run(5000);
    expect(b.machine.log).toEqual(["30 asked question"]);
    expect(a.machine.log).toEqual(["20 connected", "45 over timeout"]);
  });
});

describe("loss", () => {
  it("adds exactly TCP's retransmission timeouts", () => {
    const world = new World<ScriptedMachine, string>({
      seed: 3,
      network: { latency: { kind: "constant", ms: 10 }, loss: 0.2 },
    });
    const [a, b] = [1, 2].map((host) =>
      world.add(new ScriptedMachine(world.fidelity.codec), { address: `10.0.0.${host}`, port: 7946 }),
    ) as [Node, Node];
    const times: number[] = [];
    for (let i = 0; i < 400; i++) {
      const began = world.now;
      a.machine.log.length = 0;
      world.act(a, (machine) => machine.dial(b.endpoint, "question", { timeoutMs: 60_000 }));
      world.runUntil(() => a.machine.log.length === 2, 120_000);
      if (a.machine.log.at(-1)?.includes("timeout")) continue;
      expect(a.machine.log[1]).toMatch(/told yes$/);
      times.push(Math.round(world.now - began));
    }
    // A stream times out if all six handshakes of its minute lose a segment: 400 * 0.36^6 = 0.9 streams on average.
    expect(400 - times.length).toBeLessThanOrEqual(6);
    // Four trips of 10 ms, delayed for their losses by 1, 3, 7 … s in the handshake and by 220, 660, 1540 … ms after it.
    // 0.8^4 of the streams have no loss at all.
    const handshakeWaits = [0, 1, 3, 7, 15, 31].map((seconds) => 1000 * seconds);
    const isExplained = (time: number) => handshakeWaits.some((ms) => time - 40 >= ms && (time - 40 - ms) % 220 === 0);
    expect(times.filter((time) => !isExplained(time))).toEqual([]);
    const undisturbed = times.filter((time) => time === 40).length / times.length;
    expect(Math.abs(undisturbed - 0.8 ** 4)).toBeLessThan(4 * Math.sqrt((0.41 * 0.59) / 400));
  });
});

describe("a lost SYN", () => {
  it.each([
    [500, "1020 connected"],
    [1500, "3020 connected"],
  ])("is repeated after one second, then after two (link cut for %i ms)", (cutMs, connected) => {
    const { world, a, b, dial } = pair();
    world.network.cut(a, b);
    dial({ timeoutMs: 5000 });
    world.at(cutMs, () => world.heal());
    world.run(5000);
    expect(a.machine.log[0]).toBe(connected);
  });
});

describe("a suspended peer", () => {
  it("accepts 1,025 connections in each pause, and is silent for further ones", () => {
    const { world, a, b, dial } = pair();
    for (const _pause of [1, 2]) {
      a.machine.log.length = 0;
      world.stall(b, 2000);
      for (let i = 0; i < 1000; i++) dial();
      world.run(100);
      world.stall(b, 3000);
      for (let i = 0; i < 100; i++) dial();
      world.run(5000);
      expect(a.machine.log.filter((line) => line.endsWith("connected"))).toHaveLength(1025);
    }
  });

  it.each(["stall", "block"] as const)("processes the request afterwards (%s)", (how) => {
    const { world, a, b, dial } = pair();
    world[how](b, 200);
    dial();
    world.run(5000);
    // The kernel of the suspended process accepts the connection.
    expect(a.machine.log).toEqual(["20 connected", "210 told yes"]);
    expect(b.machine.log).toEqual(["200 asked question"]);
  });

  it("gets the request even after the timeout", () => {
    const { world, a, b, dial } = pair();
    world.stall(b, 3000);
    dial();
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected", "1020 over timeout"]);
    expect(b.machine.log).toEqual(["3000 asked question"]);
  });

  it("whose suspension is extended is waited for until its end", () => {
    const { world, a, b, dial } = pair();
    world.stall(b, 100);
    dial();
    world.run(50);
    world.stall(b, 400);
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected", "460 told yes"]);
  });
});

describe("a suspended requester", () => {
  it.each([
    ["before it is connected", 5, ["305 connected", "325 told yes"]],
    ["before the answer", 25, ["20 connected", "325 told yes"]],
  ])("%s goes on when it moves again", (_name, at, log) => {
    const { world, a, dial } = pair();
    dial();
    world.run(at);
    world.stall(a, 300);
    world.run(5000);
    expect(a.machine.log).toEqual(log);
  });

  it.each(["refused", "closed", "well", "timeout"])("learns of the end only afterwards: %s", (reason) => {
    const { world, a, b, dial } = pair();
    if (reason === "refused") world.crash(b);
    if (reason === "timeout") world.crash(b, { host: true });
    if (reason === "closed") b.machine.answer = undefined;
    dial({ reply: reason !== "well", timeoutMs: 100 });
    const early = reason === "refused" || reason === "timeout";
    world.run(early ? 5 : 25);
    world.stall(a, 300);
    world.run(5000);
    expect(a.machine.log.at(-1)).toBe(`${early ? 305 : 325} over ${reason}`);
  });
});

describe("a process that ends during an exchange", () => {
  it("closes the connection, if its host still runs", () => {
    const { world, a, b, dial } = pair();
    dial();
    world.run(25);
    world.crash(b);
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected", "40 over closed"]);
  });

  it("leaves the requester without an answer when its host is down too", () => {
    const { world, a, b, dial } = pair();
    dial();
    world.run(25);
    world.crash(b, { host: true });
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected", "1020 over timeout"]);
  });

  it("passes nothing on to its successor", () => {
    const { world, a, b, dial } = pair();
    dial();
    world.run(25);
    const next = new ScriptedMachine(world.fidelity.codec);
    world.restart(b, next);
    world.run(5000);
    expect(a.machine.log).toEqual(["20 connected", "40 over closed"]);
    expect(next.log).toEqual(["25 started"]);
  });

  it("as the requester gets no result, and neither does its successor", () => {
    const { world, a, b, dial } = pair();
    dial();
    world.run(25);
    const next = new ScriptedMachine(world.fidelity.codec);
    world.restart(a, next);
    world.run(5000);
    expect(next.log).toEqual(["25 started"]);
    expect(b.machine.log).toEqual(["30 asked question"]);
  });
});

it("many streams are independent, and the same seed gives the same history", () => {
  const history = (seed: number) => {
    const { world, a, b } = pair({ loss: 0.1, latency: { kind: "uniform", minMs: 1, maxMs: 40 } }, seed);
    const rng = new Rng(seed);
    // A fifth of the handshakes lose a segment, so the time limit has to allow many retransmissions.
    for (let i = 0; i < 200; i++) {
      world.at(rng.below(2000), () =>
        world.act(a, (machine) => machine.dial(b.endpoint, `q${i}`, { timeoutMs: 190_000 })),
      );
    }
    world.run(200_000);
    const asked = b.machine.log.filter((line) => line.includes("asked")).map((line) => line.split(" ")[2]);
    expect(new Set(asked).size).toBe(200);
    expect(a.machine.log.filter((line) => line.includes("told yes"))).toHaveLength(200);
    return [...a.machine.log, ...b.machine.log];
  };
  expect(history(4)).toEqual(history(4));
  expect(history(5)).not.toEqual(history(4));
});

function user(text: string) {
  return { type: 8, payload: encodeUtf8(text) } as const;
}
