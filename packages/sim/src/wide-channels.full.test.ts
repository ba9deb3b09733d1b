/** Channels of all zones, with simulated zones and bridges. */

import type { ChannelEvent } from "@hearsay/features/channels/protocol/channels";
import { channelsIn } from "@hearsay/fleet/levels/protocol/testing/scope-calls";
import { expect, test } from "vitest";
import { type LevelsMember, LevelsPool, type LevelsPoolOptions } from "./pools/levels-pool.ts";

class Run {
  readonly pool: LevelsPool;
  /** By member: sender and text of each message, in order. */
  readonly received = new Map<LevelsMember, string[]>();
  readonly published = new Set<number>();

  constructor(options: Partial<LevelsPoolOptions> = {}) {
    this.pool = new LevelsPool({ seed: 1, zones: 3, members: 8, fidelity: "objects", ...options });
    this.pool.onLevels = (member, event) => {
      for (const one of event.type === "scope-events" ? (event.events as ChannelEvent[]) : []) {
        if (one.type === "channel-published") this.published.add(one.id);
        if (one.type !== "channel-message") continue;
        const { from, value, missed } = one;
        const list = this.received.get(member) ?? [];
        this.received.set(member, list);
        list.push(`${from}: ${new TextDecoder().decode(value)}${missed > 0 ? ` (${missed} missed)` : ""}`);
      }
    };
    this.pool.world.run(20_000);
  }

  at(zone: number, index: number): LevelsMember {
    return this.pool.zones[zone]![index]!;
  }

  subscribe(...members: LevelsMember[]): void {
    for (const member of members) {
      this.pool.act(member, (levels, now) => {
        const channels = channelsIn(levels.useScope("all"), now);
        channels.subscribe("x", now);
      });
    }
  }

  publish(member: LevelsMember, text: string): void {
    this.pool.act(member, (levels, now) => {
      const channels = channelsIn(levels.useScope("all"), now);
      expect(channels.publish("x", new TextEncoder().encode(text), now)).toBeDefined();
    });
  }

  /** Ms until a condition holds. */
  until(condition: () => boolean, limitMs = 60_000): number | undefined {
    return this.pool.world.runUntil(condition, limitMs, 50);
  }
}

test("messages reach the subscribers of all zones", () => {
  const run = new Run();
  const subscribers = [run.at(0, 3), run.at(1, 3), run.at(1, 4), run.at(2, 5)];
  run.subscribe(...subscribers);
  run.pool.world.run(4000);
  const sender = run.at(2, 6);
  for (const text of ["a", "b", "c"]) run.publish(sender, text);
  expect(run.until(() => run.published.size === 3, 5000)).toBeDefined();
  const expected = ["a", "b", "c"].map((text) => `node-006.zone-2: ${text}`);
  expect(run.until(() => subscribers.every((member) => run.received.get(member)?.length === 3), 5000)).toBeDefined();
  for (const member of subscribers) expect(run.received.get(member)).toEqual(expected);
});

// The message is published in the very moment of the subscription, so its age must not be rounded up on its way.
test.each([1, 3, 8])("messages cross a zone in which most members cannot take part, seed %i", (seed) => {
  const run = new Run({ seed, zones: 2, isSerf: (_, index) => index > 3 });
  const [sender, receiver] = [run.at(0, 2), run.at(1, 3)];
  run.subscribe(receiver);
  run.publish(sender, "1");
  expect(run.until(() => run.received.has(receiver) && run.published.size === 1)).toBeDefined();
});

test("a message that was published while a zone lost all its bridges arrives", () => {
  const run = new Run({ zones: 2 });
  const bridges = run.pool.bridges(0);
  const [sender, receiver] = [run.pool.zones[0]!.find((member) => !bridges.includes(member))!, run.at(1, 3)];
  run.subscribe(receiver);
  run.publish(sender, "1");
  expect(run.until(() => run.received.has(receiver), 10_000)).toBeDefined();
  run.pool.crash(bridges);
  run.publish(sender, "2");
  run.publish(sender, "3");
  expect(run.until(() => run.published.size === 3)).toBeDefined();
  expect(run.until(() => run.received.get(receiver)!.length === 3, 5000)).toBeDefined();
});
