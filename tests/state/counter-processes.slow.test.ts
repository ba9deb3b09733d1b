/** The limit on processes that have counted. */

import { Counters } from "@hearsay/features/counters/protocol/extension";
import { generationId } from "@hearsay/features/counters/protocol/table/counter-generation";
import { expect, test } from "vitest";
import type { Facade } from "../facade.ts";
import { Network } from "../machine-network.ts";

const full = expect.objectContaining({ code: "counters-full" });

function age({ counters }: Facade, processes: number): void {
  const tallies = [{ counter: "n", plus: 1, minus: 0, version: 1 }];
  for (let i = 0; i < processes; i++) counters.merge({ id: generationId("w", i), writer: "", from: 0, to: 1, tallies });
}

test("processes that take the last place at the same time count, and the next process is refused", () => {
  const network = new Network();
  const add = () => network.add({ counters: { maxGenerations: 100 } });
  const [a, b] = [add(), add()];
  age(a, 99);
  for (const machine of [a, b]) machine.addTo("n", 1, network.now);
  const c = add();
  network.run(20_000);
  expect(() => c.addTo("n", 1, network.now)).toThrow(full);
  a.addTo("n", 1, network.now);
  network.run(10_000);
  expect(network.machines.map(({ counters }) => counters.value("n"))).toEqual([102n, 102n, 102n]);
});

test("65,540 processes use a sixteenth of the default limit", () => {
  const network = new Network();
  const machine = network.add({});
  age(machine, 65_540);
  machine.addTo("n", 1, network.now);
  expect(machine.counters.value("n")).toBe(65_541n);
  expect(machine.scope.get(Counters).processUsage).toBeCloseTo(1 / 16);
});
