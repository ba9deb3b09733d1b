/** The records of open installations, among gateways that restart and see each other's records late. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import {
  capacityOf,
  closedPerOpen,
  compacted,
  deviceHash,
  deviceOf,
  type InstallationRecord,
  readInstallationRecord,
} from "./installations.ts";
import { Ledger } from "./ledger.ts";

const periodMs = 60_000;

test.each([1, 2, 3, 4, 5])(
  "exactly the devices without a success stay open, and all tombstones end: seed %i",
  (seed) => {
    const rng = new Rng(seed);
    const start = (name: string) => new Ledger(name, "r", 100, rng.uint32());
    const gateways = ["a", "b", "c"].map((name) => ({
      name,
      ledger: start(name),
      view: new Map<string, InstallationRecord>(),
    }));
    type Gateway = (typeof gateways)[number];
    const any = () => gateways[rng.below(gateways.length)]!;
    const write = ({ name, ledger, view }: Gateway) => {
      ledger.merge([...view.values()], 0);
      view.set(name, ledger.record);
    };
    const latest = () => gateways.map(({ name, view }) => view.get(name)!);
    const gossip = (from: Gateway, to: Gateway) => {
      to.view.set(from.name, from.view.get(from.name)!);
      write(to);
    };
    const settle = () => {
      for (let round = 0; round < 4; round++) for (const from of gateways) for (const to of gateways) gossip(from, to);
    };
    const recorded = () => new Set(compacted(latest()).flatMap(({ open }) => open.map(deviceOf)));
    const [open, healthy] = [new Set<number>(), new Set<string>()];
    gateways.forEach(write);
    for (let step = 0; step < 300; step++) {
      const [gateway, device] = [any(), `d${rng.below(30)}`];
      const hash = deviceHash("r", device);
      if (healthy.has(device) || (open.has(hash) && rng.float() < 0.1)) {
        gateway.ledger.succeed(device);
        open.delete(hash);
        healthy.add(device);
      } else {
        const isRetry = !open.has(hash) || rng.float() < 0.5;
        gateway.ledger.open(device, isRetry ? "announced" : "tried", periodMs, 0);
        open.add(hash);
      }
      write(gateway);
      if (rng.float() < 0.1) write(Object.assign(gateway, { ledger: start(gateway.name) }));
      gossip(any(), any());
      const known = recorded();
      expect([...open].filter((one) => !known.has(one))).toEqual([]);
    }
    settle();
    for (const device of healthy) any().ledger.succeed(device);
    settle();
    expect(recorded()).toEqual(open);
    expect(latest().flatMap(({ closed }) => closed)).toEqual([]);
  },
);

test("an inherited installation is pending for three wake-ups, and then lost", () => {
  const [first, second] = [new Ledger("a", "r", 10, 0), new Ledger("b", "r", 10, 0)];
  first.open("d", "announced", periodMs, 0);
  second.merge([first.record], 0);
  const countAt = (now: number) =>
    second.unaccounted(
      () => true,
      () => true,
      now,
    );
  expect([countAt(3 * periodMs), countAt(3 * periodMs + 1)]).toEqual([
    { pending: 1, lost: 0, gateways: ["a", "b"] },
    { pending: 0, lost: 1, gateways: ["a", "b"] },
  ]);
});

test.each([1024, 65_536])("the largest record fits into a value of %i bytes", (maxBytes) => {
  const ids = (length: number) => new Array<number>(length).fill(2 ** 48 - 1);
  const capacity = capacityOf(maxBytes);
  const record = {
    gateway: "g".repeat(255),
    open: ids(capacity),
    closed: ids(closedPerOpen * capacity),
    periodMs: 1e9,
    successes: 1e9,
  };
  expect(JSON.stringify(record).length).toBeLessThan(maxBytes);
  expect(readInstallationRecord(record)).toEqual(record);
  const changes = [
    { open: ids(1001) },
    { closed: [-1] },
    { open: "1" },
    { gateway: 1 },
    { periodMs: null },
    { successes: 0.5 },
  ];
  for (const change of changes) expect(readInstallationRecord({ ...record, ...change })).toBeUndefined();
});
