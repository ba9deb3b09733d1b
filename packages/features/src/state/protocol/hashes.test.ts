/** Members of all versions compare these hashes. If one of them changes, they exchange their whole data again and again. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { Senders } from "../../channels/protocol/model/senders.ts";
import type { ChannelContext } from "../../channels/protocol/model/types.ts";
import { firstFor } from "../../channels/protocol/zones/remote-bridges.ts";
import { CounterTable } from "../../counters/protocol/table/counter-table.ts";
import { leafOf } from "./codec/hash-tree.ts";
import { generationHash } from "./maps/process-generations.ts";
import { ReplicatedState } from "./replicated-state.ts";
import { forged } from "./testing/forge.ts";
import { endpointOf, wallStartMs } from "./testing/net.ts";

test("replicated state", () => {
  const node = new ReplicatedState({ name: "nöde", generation: 2 ** 40 + 7, rng: new Rng(1) });
  node.start(0, wallStartMs);
  const value = Uint8Array.from({ length: 300 }, (_, i) => i);
  node.set("a", value, 0);
  node.set("b", value, 0);
  node.delete("b", 0);
  const write = { ms: wallStartMs, count: 3, writer: "w", ttlMs: 0, value };
  const writes = [
    { ...write, key: "a" },
    { ...write, key: "deleted", value: null },
    { ...write, key: "timed", ttlMs: 5000 },
  ];
  node.handlePacket(endpointOf(1), forged({ writes }), 0);
  expect(node.roots).toMatchInlineSnapshot(`
    [
      3097514032,
      38765681,
    ]
  `);
  expect(["a", "b", "schlüssel"].map(leafOf)).toMatchInlineSnapshot(`
    [
      3584,
      2221,
      2455,
    ]
  `);
  expect(generationHash("nöde", 2 ** 40 + 7)).toMatchInlineSnapshot(`3986921774`);
});

test("counters", () => {
  const table = new CounterTable({ writer: "nöde", counterGeneration: 2 ** 40 + 7 });
  table.add("hits", 2 ** 40 + 7);
  table.add("hits", -3);
  table.add("zähler", 1);
  const { ownId } = table;
  expect([ownId, table.contentOf(ownId), Math.max(...table.checksums())]).toMatchInlineSnapshot(`
    [
      "edefed3abb13c109",
      1601897195,
      2959621940,
    ]
  `);
});

test("channels", () => {
  const retention = { maxMessages: 9, maxBytes: 99, maxAgeMs: 99 };
  const senders = new Senders({ name: "nöde", generation: 2 ** 40 + 7, retention } as ChannelContext, 0);
  senders.own.add(1, { seq: 1, isEnd: true, bytes: new Uint8Array(1) }, 0);
  expect(senders.checksum).toMatchInlineSnapshot(`2344764596`);
  const bridges = ["a.eu", "b.eu", "c.eu"];
  expect(["s0", "s1", "s2", "s3", "s4"].map((sender) => firstFor(sender, bridges))).toMatchInlineSnapshot(`
    [
      "a.eu",
      "a.eu",
      "c.eu",
      "c.eu",
      "a.eu",
    ]
  `);
});
