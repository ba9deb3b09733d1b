/** Channels over two zones while links break, members restart, and messages are dropped: what a subscriber gets, and what it learns. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { value } from "./testing/channel-pool.ts";
import { Zones } from "./testing/zoned-channels.ts";

function outcome(seed: number): string[] {
  const rng = new Rng(seed);
  const pool = new Zones({ eu: 2, us: 3 }, { bridges: 1 + rng.below(2), maxAgeMs: 15_000, seed });
  for (const { machine } of pool.members) machine.subscribe("x", pool.now);
  pool.run(4000);
  const senders = pool.in("us").map((member) => ({ member, published: 0, hasRestarted: false }));
  const publish = (sender: (typeof senders)[number]) => {
    for (let count = 1 + rng.below(4); count > 0; count--)
      if (sender.member.machine.publish("x", value(`${sender.published + 1}`), pool.now)) sender.published++;
  };
  for (let step = 0; step < 12; step++) {
    const sender = senders[rng.below(senders.length)]!;
    const action = rng.below(6);
    if (action === 0) pool.cut("us");
    else if (action === 1) pool.cut();
    else if (action > 2) publish(sender);
    else {
      // Its messages have reached the others.
      pool.run(3000);
      pool.stop(sender.member);
      pool.run(500);
      pool.start(sender.member);
      sender.member.machine.subscribe("x", pool.now);
      sender.hasRestarted = true;
    }
    pool.run([100, 2000, 20_000, 80_000][rng.below(4)]!);
  }
  pool.cut();
  pool.run(12_000);
  for (const sender of senders) publish(sender);
  pool.run(15_000);
  return pool.in("eu").flatMap((receiver) =>
    senders.flatMap(({ member, published, hasRestarted }) => {
      const messages = receiver.received.filter(({ from }) => from === member.name);
      const numbers = messages.map((message) => Number(new TextDecoder().decode(message.value)));
      const missed = messages.reduce((sum, message) => sum + message.missed, 0);
      const lost = published - numbers.length;
      const faults = [
        numbers.some((number, i) => i > 0 && number <= numbers[i - 1]!) && "wrong order",
        missed > lost && `${missed} missed instead of ${lost}`,
        lost > 0 && missed === 0 && !hasRestarted && `${lost} lost silently`,
      ];
      return faults.flatMap((fault) => (fault ? [`${receiver.name} of ${member.name}: ${fault}`] : []));
    }),
  );
}

test.each([1, 2, 3, 10, 38, 40, 41, 42, 53])(
  "messages arrive once and in order, and losses are reported: seed %i",
  (seed) => {
    expect(outcome(seed)).toEqual([]);
  },
);
