/** Which numbers a member accepts in the messages of aggregates: with others, its estimates would overflow, or its sketch. */
import { Reader, Writer } from "@hearsay/wire";
import { expect, test } from "vitest";
import { decodeAggregateMessage, encodeAggregateMessage } from "./aggregate-codec.ts";
import type { PartialAggregateMessage } from "./partial-aggregate.ts";

type Changes = Partial<PartialAggregateMessage>;

const share: PartialAggregateMessage = {
  first: 1,
  second: 1,
  min: 1,
  max: 1,
  initiators: [],
  buckets: { level: 0, keys: [], weights: [] },
  smallest: Array<number>(8).fill(1),
};
const encode = (changes: Changes) =>
  encodeAggregateMessage({
    type: "ask",
    name: "load",
    epoch: 1,
    ageMs: 0,
    exchange: 1,
    share: { ...share, ...changes },
  });
const isAccepted = (changes: Changes) => decodeAggregateMessage(encode(changes)) !== undefined;

const initiators = (count: number, mass: number): Changes => ({
  initiators: Array.from({ length: count }, (_, id) => ({ id, share: mass })),
});
/** The key of the value 1 is 2^20. */
const bucket = (level: number, steps: number, weight = 1, sign = 1): Changes => ({
  buckets: { level, keys: [sign * (2 ** 20 + steps)], weights: [weight] },
});
const samples = (count: number, value: number): Changes => ({ smallest: Array<number>(count).fill(value) });

test.each<[string, accepted: Changes[], refused: Changes[]]>([
  ["the mean", [{ first: 4.29e149 }, { first: -4.29e149 }], [{ first: 4.3e149 }, { first: -4.3e149 }]],
  ["the mean square", [{ second: 1.04e286 }, { second: -1.04e286 }], [{ second: 1.05e286 }, { second: -1.05e286 }]],
  ["the extremes", [{ min: -9.9e139 }, { max: 9.9e139 }], [{ min: -1e140 }, { max: 1e140 }]],
  ["the number of count initiators", [initiators(16, 1)], [initiators(17, 1)]],
  ["the mass of a count initiator", [initiators(1, 4), initiators(1, -4)], [initiators(1, 4.1), initiators(1, -4.1)]],
  ["buckets", [bucket(0, 40_000), bucket(0, -40_000, 1, -1)], [bucket(0, 40_001), bucket(0, -40_001, 1, -1)]],
  ["merged buckets", [bucket(1, 20_000), bucket(20, 1)], [bucket(1, 20_001), bucket(20, 2), bucket(21, 0)]],
  [
    "the weight of a bucket",
    [bucket(0, 0, 4.29e9), bucket(0, 0, -4.29e9)],
    [bucket(0, 0, 4.3e9), bucket(0, 0, -4.3e9)],
  ],
  ["the samples", [samples(64, 1023), samples(8, 2 ** -33)], [samples(65, 1), samples(8, 1024), samples(8, 2 ** -34)]],
])("%s", (_, accepted, refused) => {
  expect([accepted.map(isAccepted), refused.map(isAccepted)]).toEqual([
    accepted.map(() => true),
    refused.map(() => false),
  ]);
});

test("a partial aggregate that ends early is refused, wherever it ends", () => {
  const reader = new Reader(encode({ ...initiators(2, 1), ...bucket(0, 1) }), 1);
  reader.array();
  for (let field = 0; field < 5; field++) reader.skip();
  const whole = reader.blobCopy()!;
  const decode = (length: number) => {
    const writer = new Writer({ dialect: "new" }).byte(0xe9).array(6).uint(0).text("load").uint(1).uint(0).uint(1);
    return decodeAggregateMessage(writer.bytes(whole.subarray(0, length)).finish());
  };
  expect(decode(whole.length)).toBeDefined();
  for (let length = 0; length < whole.length; length++) expect(decode(length), `${length} bytes`).toBeUndefined();
});
