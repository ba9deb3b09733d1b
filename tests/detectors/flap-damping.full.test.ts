/** Members that fail and return again and again, as the application on another node sees them with and without flap damping. */

import type { DampableEvent } from "@hearsay/mesh/model/types";
import type { SerfOptions } from "@hearsay/serf";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import { expect, test } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";

const second = 1000;
const minute = 60 * second;

/** Runs `flap` twenty times with the last member, then lets the pool rest. Returns the events that the first member reports. */
function play(flapDamping: object | undefined, flap: (pool: ExtendedPool, member: ExtendedNode) => void, size = 10) {
  const machine = (options: SerfOptions) => ({ ...options, flapDamping });
  const pool = new ExtendedPool({ seed: 1, size, machine });
  pool.addConverged(size);
  const [watcher, flapping] = [pool.nodes[0]!, pool.nodes.at(-1)!];
  const events: string[] = [];
  pool.world.onEvent = (node, event) => {
    const type = reported(event);
    if (node === watcher && type && (event as DampableEvent).member.name === flapping.machine.name) events.push(type);
  };
  for (let i = 0; i < 20; i++) flap(pool, flapping);
  const damped = pool.nodes.map(({ machine }) => pool.nodes.filter((other) => machine.isDamped(other.machine.name)));
  pool.world.run(11 * minute);
  return { events, damped, flapping };
}

/** The event that the application gets, as a driver reports it. */
function reported(event: ExtendedEvent): string | undefined {
  if (event.type === "member-released") return event.member.status === "alive" ? "join" : undefined;
  return /^member-(join|failed|suspect|leave)$/.test(event.type) && !("damping" in event)
    ? event.type.slice("member-".length)
    : undefined;
}

/** Up for 10 s, down for 20 s. */
function badLink({ world, nodes }: ExtendedPool, member: ExtendedNode): void {
  world.run(10 * second);
  world.partition(
    nodes.filter((node) => node !== member),
    [member],
  );
  world.run(20 * second);
  world.heal();
}

const times = (count: number) => Array.from({ length: count }, () => ["suspect", "failed", "join"]).flat();

// The numbers are in docs/fleets/failure-detectors.md.
test("ten minutes on a bad link: 60 events without damping, 15 with it", () => {
  expect(play(undefined, badLink).events).toEqual(times(20));
  expect(play({}, badLink).events).toEqual(times(5));
});

// In a pool of four, the member on the bad link declares some of the others dead each time, but rarely all of them.
test("the member on the bad link does not take the others for unstable", () => {
  const { damped, flapping } = play({}, badLink, 4);
  expect(damped).toEqual([[flapping], [flapping], [flapping], []]);
});

test("a process that is stopped and started again and again is not damped, one that crashes is", () => {
  const restart = (end: "stop" | "crash") => (pool: ExtendedPool, member: ExtendedNode) => {
    pool.world[end](member);
    pool.world.run(20 * second);
    pool.restart(member, pool.nodes[0]!);
    pool.world.run(10 * second);
  };
  const stopped = play({}, restart("stop"));
  expect(stopped.damped.flat()).toEqual([]);
  expect(stopped.events.filter((type) => type === "join")).toHaveLength(20);
  expect(play({}, restart("crash")).events.filter((type) => type === "join")).toHaveLength(5);
});
