import { describe, expect, it } from "vitest";
import { CounterTable } from "./table/counter-table.ts";
import { CounterNet } from "./testing/counter-net.ts";

describe("a new member", () => {
  it("receives 10,000 counters of ten writers within 15 seconds, at a bounded rate, and then traffic stops", () => {
    const net = new CounterNet({ size: 3 });
    net.parted = () => true;
    for (let writer = 0; writer < 10; writer++) {
      const table = new CounterTable({ writer: `w${writer}`, counterGeneration: 1 });
      for (let i = 0; i < 10_000; i++) table.add(`requests to page ${i}`, i + 1);
      for (const delta of table.deltas()) for (const at of [0, 1]) net.table(at).merge(delta);
    }
    net.parted = () => false;
    let seconds = 0;
    let busiest = 0;
    while (net.table(2).checksums().join() !== net.table(0).checksums().join() && seconds < 60) {
      const before = net.packets;
      net.run(1);
      seconds++;
      busiest = Math.max(busiest, net.packets - before);
    }
    expect(seconds).toBeLessThanOrEqual(15);
    expect(net.table(2).value("requests to page 9999")).toBe(100_000n);
    // Eight packets for each of eight digests, ten times a second, plus the other messages.
    expect(busiest).toBeLessThan(1_200);
    net.run(3);
    net.packets = 0;
    net.run(10);
    // Two requests a round by each node.
    expect(net.packets).toBeLessThanOrEqual(3 * 2 * 13);
  });

  it("receives everything with 10 % packet loss too, mostly within 25 seconds", () => {
    const told = [1, 2, 3, 4, 5, 6, 7, 8, 9].map((seed) => {
      const net = new CounterNet({ size: 3, loss: 0.1, seed });
      for (let i = 0; i < 4_000; i++) net.table(0).add(`counter ${i}`, 1);
      const isTold = (at: number) => net.table(at).checksums().join() === net.table(0).checksums().join();
      let seconds = 0;
      for (; seconds < 60 && !(isTold(1) && isTold(2)); seconds++) net.run(1);
      return seconds;
    });
    told.sort((a, b) => a - b);
    expect(told[4]).toBeLessThanOrEqual(25);
    expect(told[8]).toBeLessThan(35);
  });

  it("does not cause extra requests when there are few changes at a time", () => {
    const [usual, never] = [100, 1e9].map((catchUpMs) => {
      const net = new CounterNet({ size: 10, settings: { catchUpMs } });
      for (let round = 0; round < 20; round++) {
        for (let at = 0; at < 10; at++) net.table(at).add("requests", 1);
        net.run(1);
      }
      return net.packets;
    });
    expect(usual).toBe(never);
  });
});
