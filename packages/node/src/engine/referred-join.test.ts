/** A seed's referral arrives after the join at that seed has timed out. */
import { addressBytes, type Endpoint, mappedBytes, referralType } from "@hearsay/core";
import { expect, test } from "vitest";
import { turns } from "../testing/fake-machine.ts";
import { FakeTime } from "../testing/fake-time.ts";
import type { JoinFailure } from "./join-failure.ts";
import { ReferredJoins } from "./referred-join.ts";

const seed = { address: "127.0.0.2", port: 1 };
const member = { address: "127.0.0.3", port: 1 };
const bytesOf = ({ address, port }: Endpoint) => [...mappedBytes(addressBytes(address)!), 0, port];

async function lateReferral() {
  const time = new FakeTime();
  const notes: string[] = [];
  const pings: { onAck(payload: Uint8Array): void }[] = [];
  const swim = {
    aliveCount: 1,
    lateness: { ms: () => 0 },
    local: () => ({}),
    members: () => [{ endpoint: seed }],
    pingFrom: (ping: never) => pings.push(ping),
  };
  const joins = new ReferredJoins({
    swim: swim as never,
    time,
    probeTimeoutMs: 500,
    signal: new AbortController().signal,
    run: (command) => command(time.now()),
    joinSoon: () => notes.push("soon"),
  });
  const join = async () => {
    const result = joins.join(seed, async (to) => {
      if (to === seed)
        return new Promise<JoinFailure>((resolve) =>
          time.setTimer(() => resolve({ code: "timeout", text: "" }), 10_000),
        );
      notes.push(to.address);
      return undefined;
    });
    for (let i = 0; i < 10; i++) {
      time.advance(1000);
      await turns();
    }
    return (await result)?.code;
  };
  expect(await join()).toBe("timeout");
  for (const { onAck } of pings) onAck(Uint8Array.of(referralType, ...bytesOf(member), ...bytesOf(seed)));
  await turns();
  return { time, notes, join };
}

test("the next join begins early, and only that join follows the referral", async () => {
  const { time, notes, join } = await lateReferral();
  time.advance(30_000);
  expect([await join(), await join()]).toEqual([undefined, "timeout"]);
  expect([notes, time.timers]).toEqual([["soon", member.address], []]);
});

test("a much later join ignores the referral, whose address may belong to another pool by then", async () => {
  const { time, notes, join } = await lateReferral();
  time.advance(3_600_000);
  expect([await join(), notes]).toEqual(["timeout", ["soon"]]);
});
