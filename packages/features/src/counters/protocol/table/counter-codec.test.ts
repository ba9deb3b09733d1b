/** Which messages of counters a member refuses: the largest allowed value of each field is accepted, and nothing beyond. */
import { Writer } from "@hearsay/wire";
import { expect, test } from "vitest";
import { decodeCounterMessage } from "./counter-codec.ts";

const id = new Uint8Array(8);
const most = 2 ** 53 - 1;

interface Tally {
  readonly fields?: number;
  readonly counter?: string;
  readonly version?: number;
}

interface Generation {
  readonly fields?: number;
  readonly id?: Uint8Array;
  readonly writer?: string;
  readonly from?: number;
  readonly to?: number;
  readonly tallies?: readonly Tally[];
}

function writeGeneration(to: Writer, generation: Generation): Writer {
  const { fields = 5, writer = "w", from = 0, tallies = [{}] } = generation;
  to.array(fields)
    .bytes(generation.id ?? id)
    .text(writer)
    .uint(from)
    .uint(generation.to ?? tallies.length)
    .array(tallies.length);
  for (const [i, { fields: count = 4, counter = "c", version = i + 1 }] of tallies.entries()) {
    to.array(count).text(counter).uint(most).uint(most).uint(version);
  }
  return to;
}

const begin = (kind: number) => new Writer({ dialect: "new" }).byte(0xe8).array(2).uint(kind);
const delta = (generation: Generation, count = 1) => {
  const writer = begin(4).array(count);
  for (let i = 0; i < count; i++) writeGeneration(writer, generation);
  return writer;
};
const signed = (generation: Generation, proofBytes = 64, fields = 5) =>
  writeGeneration(begin(5).array(1).array(fields), generation)
    .bytes(new Uint8Array(proofBytes))
    .uint(0)
    .bool(true)
    .nil();
const wants = (count: number, idBytes = 8, version = 1) => {
  const writer = begin(3).map(count);
  for (let i = 0; i < count; i++) writer.bytes(new Uint8Array(idBytes)).uint(version);
  return writer;
};
const tallies = (count: number): Tally[] => Array.from({ length: count }, () => ({}));

test.each<[string, accepted: Writer, refused: Writer]>([
  ["the number of requests", wants(8192), wants(8193)],
  ["the bytes of an id", wants(1, 8), wants(1, 7)],
  ["a requested version", wants(1, 8, 2 ** 48), wants(1, 8, 2 ** 48 + 1)],
  ["the number of generations", delta({}, 8192), delta({}, 8193)],
  ["the id of a generation", delta({ id }), delta({ id: new Uint8Array(9) })],
  ["the fields of a generation", delta({}), delta({ fields: 4 })],
  ["the writer's name", delta({ writer: "w".repeat(255) }), delta({ writer: "w".repeat(256) })],
  ["the number of counts", delta({ tallies: tallies(8192) }), delta({ tallies: tallies(8193) })],
  ["the fields of a count", delta({}), delta({ tallies: [{ fields: 3 }] })],
  [
    "the counter name",
    delta({ tallies: [{ counter: "c".repeat(128) }] }),
    delta({ tallies: [{ counter: "c".repeat(129) }] }),
  ],
  ["a counter without a name", delta({ writer: "" }), delta({ tallies: [{ counter: "" }] })],
  ["the order of versions", delta({ tallies: [{}, {}] }), delta({ tallies: [{ version: 2 }, { version: 2 }] })],
  [
    "the first version",
    delta({ from: 1, to: 2, tallies: [{ version: 2 }] }),
    delta({ from: 1, tallies: [{ version: 1 }] }),
  ],
  ["the last version", delta({ to: 2, tallies: [{ version: 2 }] }), delta({ to: 1, tallies: [{ version: 2 }] })],
  ["a proof", signed({}, 255), signed({}, 256)],
  ["the fields of a signed change", signed({}), signed({}, 64, 4)],
  ["the begin of a signed change", signed({}), signed({ from: 1, to: 2, tallies: [{ version: 2 }] })],
])("%s", (_, accepted, refused) => {
  const isAccepted = (writer: Writer) => decodeCounterMessage(writer.finish()) !== undefined;
  expect([isAccepted(accepted), isAccepted(refused)]).toEqual([true, false]);
});
