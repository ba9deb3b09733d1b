import { type Endpoint, formatEndpoint, Rng } from "@hearsay/core";
import { Reader } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { readQueryResponse } from "../model/decode.ts";
import { Peers } from "../model/peers.ts";
import { AnswerableQueries } from "./answerable-queries.ts";
import { Responses } from "./responses.ts";

const maxOpenAnswers = 16_384;
const query = {
  lTime: 3,
  id: 9,
  addr: Uint8Array.of(10, 0, 0, 9),
  port: 7946,
  sourceNode: "n9",
  relayFactor: 0,
};

function bench(limit = 1024) {
  const sent: { to: string; message: Uint8Array }[] = [];
  const peers = new Peers({ members: () => [], member: () => undefined });
  const responses = new Responses("n1", new Rng(1), limit, peers, {
    send: (to: Endpoint, message) => sent.push({ to: formatEndpoint(to), message }),
    memberCount: () => 1,
    isPresent: () => true,
    maxMessageBytes: () => 1395,
    maxDirectBytes: () => 4000,
    onDrop: () => {},
  });
  return { sent, answerable: new AnswerableQueries(responses) };
}

const outcome = (act: () => void) => {
  try {
    act();
    return "sent";
  } catch (error) {
    return [(error as { code: string }).code, (error as Error).message];
  }
};

describe("a delivered query", () => {
  it("can be answered once; the response goes to its address", () => {
    const { answerable, sent } = bench();
    answerable.add(query, 1000, 0);
    expect(outcome(() => answerable.respond(3, 9, Uint8Array.of(1), 1000))).toBe("sent");
    expect(outcome(() => answerable.respond(3, 9, Uint8Array.of(2), 1000))).toEqual([
      "response-sent",
      "response already sent",
    ]);
    expect(sent.map(({ to }) => to)).toEqual(["10.0.0.9:7946"]);
    expect(readQueryResponse(new Reader(sent[0]!.message, 1))).toEqual({
      lTime: 3,
      id: 9,
      from: "n1",
      flags: 0,
      payload: Uint8Array.of(1),
    });
  });

  it("cannot be answered after its deadline, or if it is unknown", () => {
    const { answerable, sent } = bench();
    answerable.add(query, 1000, 0);
    const late = ["response-late", "response is past the deadline"];
    expect(outcome(() => answerable.respond(3, 9, Uint8Array.of(1), 1001))).toEqual(late);
    expect(outcome(() => answerable.respond(3, 8, Uint8Array.of(1), 0))).toEqual(late);
    expect(outcome(() => answerable.respond(4, 9, Uint8Array.of(1), 0))).toEqual(late);
    expect(sent).toEqual([]);
  });

  it("can still be answered after a response over the limit, which counts the whole message", () => {
    const { answerable, sent } = bench(200);
    answerable.add(query, 1000, 0);
    const tooLong = ["response-too-long", "response exceeds limit of 200 bytes"];
    let length = 200;
    while (outcome(() => answerable.respond(3, 9, new Uint8Array(length), 0)) !== "sent") {
      expect(outcome(() => answerable.respond(3, 9, new Uint8Array(length), 0))).toEqual(tooLong);
      length--;
    }
    expect(sent[0]!.message).toHaveLength(200);
    // As in Serf, the size is checked first.
    expect(outcome(() => answerable.respond(3, 9, new Uint8Array(300), 2000))).toEqual(tooLong);
    expect(outcome(() => answerable.respond(3, 9, new Uint8Array(3), 2000))[0]).toBe("response-sent");
  });

  it("does not share bytes with the received message", () => {
    const { answerable, sent } = bench();
    const addr = query.addr.slice();
    answerable.add({ ...query, addr }, 1000, 0);
    addr.fill(0);
    answerable.respond(3, 9, Uint8Array.of(1), 0);
    expect(sent[0]!.to).toBe("10.0.0.9:7946");
  });

  it("is evicted, oldest first, when too many are open", () => {
    const { answerable } = bench();
    for (let id = 0; id < 3 * maxOpenAnswers; id++) {
      answerable.add({ ...query, id }, 1000, 0);
      if (answerable.length > maxOpenAnswers) expect.unreachable();
    }
    expect(answerable.length).toBeGreaterThan(maxOpenAnswers / 2);
    expect(outcome(() => answerable.respond(3, 3 * maxOpenAnswers - 1, new Uint8Array(1), 0))).toBe("sent");
    expect(outcome(() => answerable.respond(3, 0, new Uint8Array(1), 0))[0]).toBe("response-late");
  });

  it("is forgotten after its deadline", () => {
    const { answerable } = bench();
    for (let id = 0; id < 1000; id++) answerable.add({ ...query, id }, id + 10, id);
    expect(answerable.length).toBeLessThan(200);
  });
});
