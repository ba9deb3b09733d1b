/**
 * Drivers in virtual time call a machine exactly at its deadline. If the timer were still due afterwards, they would call it
 * for ever.
 */
import { Rng } from "@hearsay/core";
import { Channels } from "@hearsay/features/channels/protocol/channels";
import { CounterSync } from "@hearsay/features/counters/protocol/counter-sync";
import { CounterTable } from "@hearsay/features/counters/protocol/table/counter-table";
import { ReplicatedState } from "@hearsay/features/state/protocol/replicated-state";
import { Aggregates } from "@hearsay/fleet/aggregates/protocol/aggregates";
import { expect, test } from "vitest";

interface Timed {
  nextDeadline(): number;
  handleTimeout(now: number): void;
}

/** Each machine has data and one peer, which never answers. */
const machines: Readonly<Record<string, () => Timed>> = {
  aggregates() {
    const machine = new Aggregates({ count: () => 1, pick: () => "peer" }, new Rng(1));
    machine.open("load", () => 1, 0);
    return machine;
  },
  channels() {
    const peers = { name: "self", living: () => ["peer"], isAlive: () => true, isListed: () => true };
    const machine = new Channels(peers, new Rng(1), 1, 1300);
    machine.subscribe("x", 0);
    machine.publish("x", Uint8Array.of(1), 0);
    const sendAll = () => {
      while (machine.pollPacket());
    };
    sendAll();
    return {
      nextDeadline: () => machine.nextDeadline(),
      handleTimeout(now) {
        machine.handleTimeout(now);
        sendAll();
      },
    };
  },
  counters() {
    const table = new CounterTable({ writer: "self", counterGeneration: 1 });
    table.add("hits", 1);
    const machine = new CounterSync(table, new Rng(1), 0);
    machine.setPeers(["peer"]);
    return machine;
  },
  "replicated state"() {
    const machine = new ReplicatedState({ name: "self", generation: 1, rng: new Rng(1) });
    machine.start(0, 1_700_000_000_000);
    machine.setPeer("peer", { address: "10.0.0.2", port: 7946 }, "alive", 0);
    machine.set("key", Uint8Array.of(1), 0);
    return machine;
  },
};

test.each(Object.entries(machines))("%s: a timer that was handled at its deadline is no longer due", (_, start) => {
  const machine = start();
  let calls = 0;
  for (let now = machine.nextDeadline(); now < 300_000; now = machine.nextDeadline()) {
    machine.handleTimeout(now);
    expect(machine.nextDeadline()).toBeGreaterThan(now);
    calls++;
  }
  expect(calls).toBeGreaterThan(0);
});
