/** The messages of one member of an aggregate, whose peers say what the test wants. */
import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { type AggregateMessage, decodeAggregateMessage, encodeAggregateMessage } from "./aggregate-codec.ts";
import type { AggregateSettings } from "./aggregate-config.ts";
import { Aggregates } from "./aggregates.ts";
import { PartialAggregate } from "./partial-aggregate.ts";

type Sent = AggregateMessage & { readonly at: number; readonly to: string };

function setUp(peers = ["a"], settings: Partial<AggregateSettings> = {}) {
  const source: { value: number | undefined } = { value: 4 };
  let picks = 0;
  const choice = { count: () => peers.length, pick: () => peers[picks++ % peers.length] };
  const aggregates = new Aggregates(choice, new Rng(1));
  aggregates.open("load", () => source.value, 0, { maxBuckets: 0, extrema: 8, ...settings });
  const sent = (at: number) => {
    const messages: Sent[] = [];
    for (let packet = aggregates.pollTransmit(); packet; packet = aggregates.pollTransmit())
      messages.push({ at, to: packet.to, ...decodeAggregateMessage(packet.bytes)! });
    return messages;
  };
  /** The messages until a time. */
  const run = (end: number) => {
    const messages: Sent[] = [];
    for (let now = aggregates.nextDeadline(); now <= end; now = aggregates.nextDeadline()) {
      aggregates.handleTimeout(now);
      messages.push(...sent(now));
    }
    return messages;
  };
  const receive = (from: string, message: Partial<AggregateMessage>, now: number) => {
    const head = { name: "load", epoch: 1, ageMs: 0, exchange: 1 };
    aggregates.handlePacket(from, encodeAggregateMessage({ ...head, ...message } as AggregateMessage), now);
    return sent(now);
  };
  /** Runs until the first question, which comes at a random time after five rounds. */
  const firstAsk = (): Sent => run(aggregates.nextDeadline()).find(({ type }) => type === "ask") ?? firstAsk();
  return { aggregates, source, run, receive, firstAsk };
}

const share = (value: number) => {
  const { first, second, min, max, initiators, smallest, buckets } = new PartialAggregate(value, 0, new Rng(1), 0, 8);
  return { first, second, min, max, initiators, smallest, buckets };
};

describe("a new member", () => {
  it("asks two peers in each of five rounds for the epoch, and then begins the first one", () => {
    const { run, aggregates } = setUp(["a", "b", "c"]);
    const sent = run(8000);
    const hellos = sent.filter(({ type }) => type === "hello");
    expect(hellos.length).toBeGreaterThanOrEqual(10);
    expect(hellos.length).toBeLessThanOrEqual(12);
    expect(hellos.every(({ epoch, at }) => epoch === 0 && at < 6000)).toBe(true);
    expect(sent.find(({ type }) => type === "ask")!.at).toBeGreaterThan(5000);
    expect(aggregates.epochOf("load")).toBe(1);
  });

  it("takes part in an epoch of which no more than a fifth is over, else in the next one", () => {
    const join = (ageMs: number) => {
      const { aggregates, receive, run } = setUp();
      for (const from of ["a", "b"]) receive(from, { type: "ahead", epoch: 9, ageMs }, 100);
      const joined = aggregates.epochOf("load");
      run(100 + 50_000 - ageMs + 2000);
      const atItsEnd = aggregates.epochOf("load");
      run(100 + 50_000 - ageMs + 3000);
      return [joined, atItsEnd, aggregates.epochOf("load")];
    };
    expect([join(10_000), join(10_001)]).toEqual([
      [9, 10, 10],
      [undefined, undefined, 10],
    ]);
  });
});

describe("an announcement of another epoch", () => {
  it("by a single member makes a new one wait for three more rounds, and then begin the first epoch", () => {
    const { run, receive } = setUp();
    receive("b", { type: "ahead", epoch: 9 }, 100);
    const first = run(20_000).find(({ type }) => type === "ask")!;
    expect(first.epoch).toBe(1);
    expect(first.at).toBeGreaterThan(8000);
    expect(first.at).toBeLessThan(10_000);
  });

  it("by two members ends the present epoch, whose result counts if half of it was over", () => {
    const endAfter = (rounds: number) => {
      const { run, receive, aggregates, source } = setUp();
      const { at } = run(7000).find(({ type }) => type === "ask")!;
      const now = at + rounds * 1000;
      run(now);
      source.value = 50;
      for (const from of ["b", "c"]) receive(from, { type: "ahead", epoch: 5 }, now);
      const { epoch, finished, mean, ageMs } = aggregates.estimate("load", now + 10)!;
      return [epoch, finished, mean, ageMs > 10];
    };
    expect([endAfter(23), endAfter(26)]).toEqual([
      [5, false, 50, false],
      [1, true, 4, true],
    ]);
  });
});

describe("a question without an answer", () => {
  it("is repeated under the same number at growing intervals, until its peer has gone", () => {
    const { run, aggregates } = setUp();
    const asked = run(30_000).filter(({ type }) => type === "ask");
    const pauses = asked.slice(1).map(({ at }, i) => Math.round(at - asked[i]!.at));
    expect(pauses.slice(0, 7)).toEqual([250, 500, 1000, 2000, 4000, 4000, 4000]);
    expect(new Set(asked.map(({ exchange }) => exchange)).size).toBe(1);
    aggregates.handleGone("a", 0);
    const next = run(32_000).find(({ type }) => type === "ask")!;
    expect(next.exchange).toBe(asked[0]!.exchange + 1);
  });

  it("does not stop questions to others, up to a limit", () => {
    const { run } = setUp(["a", "b", "c", "d", "e"], { maxPending: 3 });
    const asked = run(15_000).filter(({ type }) => type === "ask");
    expect(new Set(asked.map(({ to }) => to)).size).toBe(3);
    // Its repetitions do not bring the next new question forward.
    const begins = asked.filter(({ exchange }, i) => asked.findIndex((other) => other.exchange === exchange) === i);
    for (const [i, { at }] of begins.slice(1).entries()) expect(at - begins[i]!.at).toBeGreaterThanOrEqual(900);
  });
});

describe("a member in an epoch", () => {
  it("answers a question once, and a repeated one with the same answer", () => {
    const { run, receive, aggregates } = setUp();
    run(6000);
    const ask = { type: "ask", exchange: 7, share: share(8) } as const;
    const [answer] = receive("b", ask, 6000);
    // It moves half way from 4 to 8, and so must the other one.
    expect(answer).toMatchObject({ type: "answer", to: "b", exchange: 7, share: { first: -2, min: 4, max: 8 } });
    expect([receive("b", ask, 6500), aggregates.present("load", 6000)!.mean]).toEqual([[{ ...answer, at: 6500 }], 6]);
    expect(receive("b", { ...ask, exchange: 6 }, 6500)).toEqual([]);
    expect(aggregates.present("load", 6000)).toMatchObject({ exchanges: 1 });
  });

  it("applies the answer to its own question once", () => {
    const { firstAsk, receive, aggregates } = setUp();
    const asked = firstAsk();
    const answer = { type: "answer", exchange: asked.exchange, share: share(2) } as const;
    receive("b", answer, asked.at);
    receive("a", { ...answer, exchange: asked.exchange + 1 }, asked.at);
    expect(aggregates.present("load", asked.at)!.mean).toBe(4);
    for (let i = 0; i < 2; i++) receive("a", answer, asked.at);
    expect(aggregates.present("load", asked.at)).toMatchObject({ mean: 6, exchanges: 1 });
  });

  it("tells others which epoch it is in, or that it takes no part", () => {
    const { run, receive, source } = setUp();
    run(60_000);
    const [ahead] = receive("b", { type: "hello", epoch: 0 }, 60_000);
    expect(ahead).toMatchObject({ type: "ahead", to: "b", epoch: 2 });
    // The first epoch began after five to six seconds, and took 50.
    expect(ahead!.ageMs).toBeGreaterThanOrEqual(4000);
    expect(ahead!.ageMs).toBeLessThanOrEqual(5000);
    expect(receive("b", { type: "ask", share: share(1) }, 60_000)).toMatchObject([
      { type: "ahead", epoch: 2, exchange: 1 },
    ]);
    source.value = undefined;
    run(110_000);
    expect(receive("b", { type: "ask", epoch: 3, share: share(1) }, 110_000)).toMatchObject([
      { type: "busy", epoch: 3 },
    ]);
  });

  it("is less certain of the result after another member has left", () => {
    const { run, receive, aggregates } = setUp(["a", "b"]);
    run(6500);
    for (let i = 0; i < 7; i++) receive(`p${i}`, { type: "ask", share: share(4 + i / 100) }, 6500);
    const { meanError } = aggregates.present("load", 6500)!;
    expect(meanError).toBeLessThan(0.1);
    aggregates.handleGone("b", 0);
    expect(aggregates.present("load", 6500)!.meanError).toBeGreaterThan(meanError);
  });

  it("counts if its own value is within the range, with both ends", () => {
    const counts = (value: number) => {
      const { run, source, aggregates } = setUp(["a"], { least: 0, greatest: 1 });
      source.value = value;
      run(6500);
      return [aggregates.epochOf("load"), aggregates.hasValue("load")];
    };
    expect([0, 1, -0.1, 1.1].map(counts)).toEqual([
      [1, true],
      [1, true],
      [undefined, false],
      [undefined, false],
    ]);
  });

  it("refuses numbers outside the range of values", () => {
    const settings = { least: 0, greatest: 10 };
    const isRefused = (type: "ask" | "answer", changes: object) => {
      const { firstAsk, receive, aggregates } = setUp(["a"], settings);
      const asked = firstAsk();
      const exchange = type === "ask" ? 1 : asked.exchange;
      receive("a", { type, exchange, share: { ...share(5), ...changes } }, asked.at);
      return aggregates.stats.implausible === 1;
    };
    for (const [accepted, refused] of [
      [{ first: -10 }, { first: -10.1 }],
      [{ first: 20 }, { first: 20.1 }],
      [{ second: 400 }, { second: 401 }],
      [{ second: -400 }, { second: -401 }],
      [{ min: 0 }, { min: -0.1 }],
      [{ max: 10 }, { max: 10.1 }],
    ])
      expect([isRefused("ask", accepted!), isRefused("ask", refused!)]).toEqual([false, true]);
    for (const [accepted, refused] of [
      [{ first: 15 }, { first: 15.1 }],
      [{ first: -15 }, { first: -15.1 }],
      [{ second: 400 }, { second: 401 }],
      [{ min: 0 }, { min: -0.1 }],
      [{ max: 10 }, { max: 10.1 }],
    ])
      expect([isRefused("answer", accepted!), isRefused("answer", refused!)]).toEqual([false, true]);
  });

  it("remembers its answers to 1024 peers", () => {
    const { run, receive, aggregates } = setUp();
    run(6000);
    const ask = { type: "ask", share: share(4) } as const;
    for (let i = 0; i < 1025; i++) receive(`p${i}`, ask, 6000);
    expect(aggregates.drops()).toMatchObject({ forgotten: 1 });
    receive("p1", ask, 6000);
    expect(aggregates.present("load", 6000)).toMatchObject({ exchanges: 1025 });
    receive("p0", ask, 6000);
    expect(aggregates.present("load", 6000)).toMatchObject({ exchanges: 1026 });
  });
});

describe("each epoch", () => {
  it("begins anew: with no exchange, unknown errors, and the members known by then", () => {
    const peers = Array.from({ length: 10 }, (_, i) => `p${i}`);
    const { run, receive, aggregates } = setUp(peers);
    const counted = { ...share(4), initiators: [{ id: 1, share: 1 / 1000 }] };
    const ask = (epoch: number, count: number, now: number) => {
      for (let i = 0; i < count; i++) receive(`q${i}`, { type: "ask", epoch, share: counted }, now);
      const { exchanges, meanError, count: members } = aggregates.present("load", now)!;
      return [exchanges, meanError < 1, members];
    };
    run(6500);
    expect(ask(1, 6, 6500)).toEqual([6, true, 11]);
    peers.length = 1;
    run(57_000);
    expect(ask(2, 5, 57_000)).toEqual([5, false, 2]);
    peers.push("p1");
    expect(ask(2, 6, 57_000)).toEqual([6, true, 3]);
    peers.length = 1;
    expect(ask(2, 7, 57_000)).toEqual([7, true, 3]);
  });

  it("forgets what was announced in the one before", () => {
    const { run, receive, aggregates } = setUp();
    run(6500);
    receive("b", { type: "ahead", epoch: 9 }, 6500);
    run(57_000);
    receive("c", { type: "ahead", epoch: 9 }, 57_000);
    expect([aggregates.epochOf("load"), aggregates.stats.unconfirmed]).toEqual([2, 2]);
  });

  it("mixes the zones in the first 20 exchanges of a member", () => {
    const picks: Record<number, boolean[]> = { 0: [], 1: [], 2: [] };
    const pick = (_: Rng, isMixing: boolean) => {
      picks[aggregates.epochOf("load") ?? 0]!.push(isMixing);
      return "a";
    };
    const aggregates = new Aggregates({ count: () => 1, pick }, new Rng(1));
    aggregates.open("load", () => 4, 0, { maxBuckets: 0, extrema: 8 });
    for (let now = 0; now < 104_000; now = aggregates.nextDeadline()) {
      aggregates.handleTimeout(now);
      for (let packet = aggregates.pollTransmit(); packet; packet = aggregates.pollTransmit()) {
        const question = decodeAggregateMessage(packet.bytes)!;
        const answer = { ...question, type: "answer", share: { ...share(4), first: 0, second: 0 } } as const;
        if (question.type === "ask") aggregates.handlePacket("a", encodeAggregateMessage(answer), now);
      }
    }
    expect(new Set(picks[0])).toEqual(new Set([true]));
    for (const epoch of [1, 2]) {
      const mixing = picks[epoch]!;
      expect(mixing.length).toBeGreaterThan(40);
      expect(mixing).toEqual(mixing.map((_, i) => i < 20));
    }
  });
});

describe("the aggregates of a node", () => {
  it("answer only questions about an aggregate that is not open: an answer to an answer would never end", () => {
    const { receive } = setUp();
    const about = { name: "other", exchange: 5 };
    expect(receive("b", { type: "ask", ...about, share: share(1) }, 0)).toMatchObject([{ type: "busy", ...about }]);
    for (const type of ["busy", "ahead", "hello"] as const) expect(receive("b", { type, ...about }, 0)).toEqual([]);
  });

  it("are at most 256, with different names, and can be opened again", () => {
    const aggregates = new Aggregates({ count: () => 1, pick: () => "a" }, new Rng(1));
    for (let i = 0; i < 256; i++) aggregates.open(`${i}`, () => 1, 0);
    expect(() => aggregates.open("more", () => 1, 0)).toThrow(
      new RangeError("the limit of 256 aggregates has been reached"),
    );
    expect([aggregates.close("7"), aggregates.close("7"), aggregates.names().length]).toEqual([true, false, 255]);
    aggregates.open("7", () => 1, 0);
    // Without a reader, at most 4096 packets wait.
    for (let now = 0; aggregates.stats.unsent === 0; now += 1000) aggregates.handleTimeout(now);
    let waiting = 0;
    while (aggregates.pollTransmit()) waiting++;
    expect(waiting).toBe(4096);
  });

  it("count what they have refused also after they were closed", () => {
    const { aggregates, run, receive } = setUp();
    run(6000);
    receive("b", { type: "ask", share: share(4) }, 6000);
    for (let i = 0; i < 2; i++) receive("b", { type: "ahead", epoch: 2 ** 40 }, 6000);
    aggregates.close("load");
    aggregates.open("load", () => 1, 6000);
    expect(aggregates.drops()).toEqual({
      malformed: 0,
      unknown: 0,
      unsent: 0,
      leaps: 2,
      unconfirmed: 0,
      implausible: 0,
      forgotten: 0,
    });
  });
});
