/**
 * Counts the timer wake-ups of an idle node. A wake-up costs a process more than the work done in it. So the driver of
 * `@hearsay/node` postpones work that is not urgent until a packet arrives, other work is due, or its latest deadline is
 * reached; the driver here does the same.
 */

import type { Endpoint } from "@hearsay/core";
import type { SerfOptions, Tags } from "@hearsay/serf";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import { announcedTags } from "@hearsay/sim/pools/hearsay-machine";
import { PoolOfSerfs } from "@hearsay/sim/pools/serf-pool";
import { expect, test } from "vitest";
import { Facade } from "../facade.ts";

type Sharing = "alone" | "among others";

/** A machine with such a driver. */
class Patient extends Facade {
  wakeUps = 0;
  sharing: Sharing = "alone";

  override nextDeadline(): number {
    return this.sharing === "alone" ? this.latestDeadlineAlone() : this.latestDeadline();
  }

  override handleTimeout(now: number): void {
    this.wakeUps++;
    super.handleTimeout(now);
  }

  override handlePacket(from: Endpoint, bytes: Uint8Array, now: number): void {
    const latest = this.nextDeadline();
    const isPutOff = super.nextDeadline() <= now && now <= latest;
    super.handlePacket(from, bytes, now);
    if (isPutOff) super.handleTimeout(now);
  }
}

/** Which extensions the nodes have and use. */
type Use = "no state" | "unused state" | "heartbeats";

class RestingPool extends PoolOfSerfs<Patient, ExtendedEvent> {
  readonly #use: Use;

  constructor(seed: number, use: Use) {
    super({ seed });
    this.#use = use;
  }

  protected make(options: SerfOptions): Patient {
    const { extensions: _, ...serf } = options;
    if (this.#use === "no state") return new Patient(serf);
    const usesPhi = this.#use === "heartbeats";
    return new Patient({
      ...serf,
      extensions: { wallOffsetMs: 1_790_000_000_000, generation: 1_790_000_000_001, counterGeneration: 1, usesPhi },
    });
  }

  protected override tagsOf(_name: string, tags: Tags): Tags {
    return this.#use === "no state" ? tags : announcedTags(tags, { usesPhi: this.#use === "heartbeats" });
  }
}

/** Duration of the count, which starts a minute after the nodes. */
const seconds = 60;

function atRest(nodes: number, use: Use, sharing: Sharing) {
  const pool = new RestingPool(1, use);
  pool.addConverged(nodes);
  for (const { machine } of pool.nodes) machine.sharing = sharing;
  const suspects: string[] = [];
  pool.world.onEvent = (_node, event) => {
    if (event.type === "phi-suspect") suspects.push(event.name);
  };
  pool.world.run(60_000);
  const wakeUps = () => pool.nodes.reduce((sum, { machine }) => sum + machine.wakeUps, 0);
  const rounds = () => pool.nodes.reduce((sum, { machine }) => sum + (machine.traffic?.packetsSent ?? 0), 0);
  const before = { wakeUps: wakeUps(), rounds: rounds() };
  pool.world.run(1000 * seconds);
  const per = nodes * seconds;
  return { pool, suspects, wakeUps: (wakeUps() - before.wakeUps) / per, rounds: (rounds() - before.rounds) / per };
}

// Without postponement there were 3.2 and 2.8 wake-ups a second.
test.each([
  ["alone", 20, 1.5],
  ["among others", 50, 1],
] as const)(
  "%s in its process, one of %d: a timer wakes it less than %d times a second, and rounds and heartbeats are as many",
  (...row) => {
    const [sharing, nodes, most] = row;
    const without = atRest(nodes, "no state", sharing);
    const { pool, suspects, wakeUps, rounds } = atRest(nodes, "heartbeats", sharing);
    expect(wakeUps).toBeLessThan(most);
    expect(wakeUps - without.wakeUps).toBeLessThan(0.35);
    expect(rounds).toBeGreaterThan(0.97);
    expect(rounds).toBeLessThan(1.1);
    expect(suspects).toEqual([]);
    const [first, second] = pool.nodes;
    const heard = first!.machine.phi(second!.machine.name, pool.world.now)!;
    const { heartbeatHeardMs } = first!.machine.state;
    expect(heard.samples).toBeGreaterThan(20);
    expect(heard.meanMs / heartbeatHeardMs).toBeGreaterThan(0.8);
    expect(heard.meanMs / heartbeatHeardMs).toBeLessThan(1.2);

    // State that no member uses causes no further wake-ups.
    const unused = atRest(nodes, "unused state", sharing);
    expect(unused.rounds).toBe(0);
    expect(unused.wakeUps / without.wakeUps).toBeCloseTo(1, 2);
  },
);
