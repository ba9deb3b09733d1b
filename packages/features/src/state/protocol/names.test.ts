import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { checkName } from "../../aggregates/protocol/aggregate-codec.ts";
import { Channels } from "../../channels/protocol/channels.ts";
import { CounterTable } from "../../counters/protocol/counter-table.ts";
import { checkKey } from "./config/config.ts";

const channels = () => new Channels({ name: "a", living: () => [], isAlive: () => false }, new Rng(1), 1, 1300);

test.each<[string, number, (name: string) => unknown]>([
  ["a key", 255, checkKey],
  ["a counter", 128, (name) => new CounterTable({ writer: "a", counterGeneration: 1 }).add(name, 1)],
  ["an aggregate", 64, checkName],
  ["a channel", 128, (name) => channels().publish(name, new Uint8Array(1), 0)],
])("the name of %s has 1 to %i bytes, whatever the number of characters", (_, limit, use) => {
  // Two bytes each.
  const most = "é".repeat(limit / 2);
  for (const name of ["x", "x".repeat(limit), most]) expect(() => use(name)).not.toThrow();
  for (const name of ["", "x".repeat(limit + 1), `${most}é`]) expect(() => use(name)).toThrow();
});
