import { lanConfig, Rng, referralType } from "@hearsay/core";
import { expect, test } from "vitest";
import type { ZoneScope } from "./model/extension.ts";
import { decodeReferral, Referrals } from "./referrals.ts";

test("a busy seed refers a few joiners in an interval to each living member", () => {
  const seed = { address: "10.0.0.1", port: 7946 };
  const member = { address: "fd00::2", port: 65_535 };
  const members = () => [
    { name: "seed", state: "alive", endpoint: seed },
    { name: "member", state: "alive", endpoint: member },
    { name: "suspect", state: "suspect", endpoint: seed },
  ];
  const [serf, lateness] = [
    { swim: { members, endpoint: seed, aliveCount: 3 } },
    { allowanceMs: () => 0, ms: () => 0, longestMs: () => 2000, hasUnread: false },
  ];
  const scope = { name: "seed", now: 0, config: lanConfig, rootRng: new Rng(1), serf, lateness };
  const referrals = new Referrals(scope as unknown as ZoneScope);
  const ofTen = () => Array.from({ length: 10 }).flatMap(() => decodeReferral(referrals.next()) ?? []);
  expect(ofTen()).toEqual([]);
  lateness.ms = () => 100;
  expect(ofTen()).toEqual(new Array(4).fill({ member, seed }));
  scope.now += lanConfig.probeIntervalMs;
  lateness.hasUnread = true;
  expect(ofTen()).toEqual([]);
  // The questions of sixty joiners wait for one turn.
  lateness.longestMs = () => 250;
  expect(ofTen()).toHaveLength(4);
  serf.swim.aliveCount *= 2;
  expect(ofTen()).toHaveLength(4);
});

test("random payloads never throw, and only one length is a referral", () => {
  const rng = new Rng(1);
  for (let i = 0; i < 2000; i++) {
    const payload = Uint8Array.from({ length: i % 50 }, (_, at) => (at === 0 ? referralType : rng.below(256)));
    if (decodeReferral(payload)) expect(payload.length).toBe(37);
  }
});
