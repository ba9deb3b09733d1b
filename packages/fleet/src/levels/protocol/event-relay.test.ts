import type { CrossingEvent } from "@hearsay/serf";
import { expect, test } from "vitest";
import { EventRelay, type RelayHost } from "./event-relay.ts";

/** A pool whose queue has space for a limited number of events. */
class Target implements RelayHost {
  readonly arrived: string[] = [];
  readonly drops: string[] = [];
  space = Number.POSITIVE_INFINITY;
  position = 0;
  isForgetful = false;

  rank(): number {
    return this.position;
  }

  hasArrived(id: number): boolean {
    return this.arrived.includes(`${id}`);
  }

  send({ origin }: CrossingEvent): "sent" | "busy" {
    if (this.space === 0) return "busy";
    this.space--;
    this.arrived.push(`${origin.id}`);
    return "sent";
  }

  hasForgotten(): boolean {
    return this.isForgetful;
  }

  onDrop(reason: string): void {
    this.drops.push(reason);
  }
}

const event = (id: number) => ({
  type: "user-event" as const,
  name: "e",
  payload: null,
  lTime: id,
  coalesce: false,
  origin: { id, scope: "all", zone: "a" },
});

test("events keep their order while the queue of the other pool is full", () => {
  const target = new Target();
  const relay = new EventRelay(target);
  target.space = 2;
  for (let id = 1; id <= 4; id++) relay.add(event(id), "up", 0);
  expect(target.arrived).toEqual(["1", "2"]);
  target.space = 3;
  relay.add(event(5), "up", 50);
  expect(target.arrived).toEqual(["1", "2"]);
  relay.handleTimeout(relay.nextDeadline());
  target.space = 9;
  relay.handleTimeout(relay.nextDeadline());
  expect(target.arrived).toEqual(["1", "2", "3", "4", "5"]);
  expect(relay.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("a later bridge relays only what the first one has not", () => {
  const target = new Target();
  target.position = 1;
  const relay = new EventRelay(target);
  relay.add(event(1), "down", 0);
  relay.add(event(2), "down", 0);
  expect([target.arrived, relay.hasUnsent]).toEqual([[], true]);
  target.arrived.push("1", "2");
  expect(relay.hasUnsent).toBe(false);
  target.arrived.pop();
  relay.handleTimeout(relay.nextDeadline());
  expect(target.arrived).toEqual(["1", "2"]);
});

test("a new bridge relays the events since the latest notice, unless the upper pool may have forgotten them", () => {
  const relayed = (isForgetful: boolean) => {
    const target = new Target();
    target.isForgetful = isForgetful;
    const relay = new EventRelay(target);
    for (const id of [1, 2, 3]) relay.remember(event(id), 1000 * id);
    target.arrived.push("2");
    relay.begin(2000, 5000);
    relay.handleTimeout(relay.nextDeadline());
    return target.arrived;
  };
  expect(relayed(false)).toEqual(["2", "3"]);
  expect(relayed(true)).toEqual(["2"]);
});

test("the number of waiting events is limited, and only lost ones count as dropped", () => {
  const target = new Target();
  target.space = 0;
  const relay = new EventRelay(target);
  // The first ones are in the charge of another bridge.
  target.position = 1;
  for (let id = 1; id <= 20_000; id++) relay.add(event(id), "up", 0);
  expect(target.drops).toEqual([]);
  target.position = 0;
  for (let id = 20_001; id <= 40_000; id++) relay.add(event(id), "up", 0);
  expect(target.drops.length).toBe(20_000 - 16_384);
  expect(relay.hasUnsent).toBe(true);
  relay.end();
  expect(relay.hasUnsent).toBe(false);
  expect(relay.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("each further bridge waits a second longer", () => {
  const target = new Target();
  const relay = new EventRelay(target);
  target.position = 3;
  relay.add(event(1), "up", 500);
  expect(relay.nextDeadline()).toBe(3500);
  relay.handleTimeout(3499);
  expect(target.arrived).toEqual([]);
  relay.handleTimeout(3500);
  expect(target.arrived).toEqual(["1"]);
});

test("events of 4 MiB wait, and make place for others when they have been relayed", () => {
  const target = new Target();
  const relay = new EventRelay(target);
  const large = (id: number) => ({ ...event(id), payload: new Uint8Array(1024 * 1024) });
  target.space = 0;
  for (let id = 1; id <= 5; id++) relay.add(large(id), "up", 0);
  expect(target.drops).toEqual(["queue-full"]);
  target.space = 2;
  relay.handleTimeout(100);
  expect(target.arrived).toEqual(["1", "2"]);
  for (let id = 6; id <= 8; id++) relay.add(large(id), "up", 100);
  expect(target.drops).toEqual(["queue-full", "queue-full"]);
});

test("a full queue of one pool does not delay events for the other one", () => {
  const target = new Target();
  const relay = new EventRelay(target);
  target.space = 0;
  relay.add(event(1), "up", 0);
  target.space = 9;
  relay.add(event(2), "down", 50);
  relay.add(event(3), "up", 50);
  expect(target.arrived).toEqual(["2"]);
});

test("an event that fits no message of the other pool is dropped, and a payload is copied", () => {
  const target = new Target();
  const payloads: (Uint8Array | null)[] = [];
  target.send = ({ payload, origin }: CrossingEvent) => {
    // The last attempt omits the age.
    if (origin.priorAgeMs === undefined) payloads.push(payload);
    return "too-long" as "sent";
  };
  const relay = new EventRelay(target);
  target.position = 1;
  const payload = Uint8Array.of(1);
  relay.add({ ...event(1), payload }, "up", 0);
  payload[0] = 2;
  relay.handleTimeout(1000);
  expect([payloads, target.drops, relay.hasUnsent]).toEqual([[Uint8Array.of(1)], ["too-long"], false]);
});

test("a new bridge relays the latest 64 events of five minutes, when it knows which ones have arrived", () => {
  const target = new Target();
  const relay = new EventRelay(target);
  for (let id = 1; id <= 70; id++) relay.remember(event(id), id === 7 || id === 8 ? 0 : 1);
  relay.begin(0, 300_001);
  expect([target.arrived, relay.nextDeadline()]).toEqual([[], 301_001]);
  relay.handleTimeout(301_001);
  // The first six are beyond the number, the next two too old.
  expect(target.arrived).toEqual(Array.from({ length: 62 }, (_, i) => `${i + 9}`));
});
