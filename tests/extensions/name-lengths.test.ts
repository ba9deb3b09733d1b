import { Rng } from "@hearsay/core";
import { Channels } from "@hearsay/features/channels/protocol/channels";
import { CounterTable } from "@hearsay/features/counters/protocol/table/counter-table";
import { checkKey } from "@hearsay/features/state/protocol/config/config";
import { checkName } from "@hearsay/fleet/aggregates/protocol/aggregate-codec";
import { expect, test } from "vitest";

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
