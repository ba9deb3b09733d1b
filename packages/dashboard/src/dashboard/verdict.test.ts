import { expect, test } from "vitest";
import type { Member } from "./api/types.ts";
import { Pool } from "./pool/pool.ts";
import { verdictOf } from "./verdict.ts";

const now = Date.parse("2026-01-01T01:00:00Z");
/** A letter for each member: its status. Later members have changed later. */
const states: Readonly<Record<string, Partial<Member>>> = {
  a: {},
  s: { state: "suspect" },
  f: { status: "failed", state: "dead" },
  r: { status: "failed", state: "dead", replaced: true },
  d: { damped: true },
  D: { status: "failed", state: "dead", damped: true },
  R: { status: "failed", state: "dead", damped: true, replaced: true },
  g: { status: "leaving" },
  l: { status: "left", state: "left" },
};

function verdict(letters: string) {
  const pool = new Pool();
  pool.self = "m0";
  const members = [...letters].map(
    (letter, i): Member => ({
      name: `m${i}`,
      address: "10.0.0.1",
      port: 7946,
      tags: {},
      status: "alive",
      state: "alive",
      since: `2026-01-01T00:${10 + i}:00Z`,
      incarnation: 1,
      capabilities: "",
      ...states[letter],
    }),
  );
  pool.replace(members);
  const { look, headline, detail } = verdictOf(pool, { type: "live" }, now);
  return `${look}: ${headline}. ${detail}`.replaceAll(/[\u2066-\u2069]/g, "");
}

const advice = "A flapping member keeps failing and rejoining. Check it for a crash loop or an unstable link.";

test.each([
  ["", "unknown: Connecting to the agent …. "],
  ["a", "alive: m0 is alone in its pool. Add a member with: hearsay agent -retry-join=10.0.0.1:7946"],
  ["aal", "alive: All 2 members are alive. None has failed, none is suspected."],
  ["aag", "leaving: 2 of 3 members are alive. Leaving: m2."],
  ["aaas", "suspect: 1 member may have failed. m3. A suspected member has a few seconds to refute the suspicion."],
  [
    "assss",
    "suspect: 4 members may have failed. m4, m3, m2 and 1 more. A suspected member has a few seconds to refute the suspicion.",
  ],
  ["aasf", "failed: 1 of 4 members has failed. m3; 47 min ago"],
  ["aar", "alive: All 2 members are alive. None is missing, none is suspected."],
  ["aafr", "failed: 1 of 3 members has failed. m2; 48 min ago"],
  ["aad", `flapping: m2 is flapping. ${advice}`],
  ["aDD", `flapping: m2, m1 are flapping (currently down). ${advice}`],
  ["aaDf", "failed: 1 of 4 members has failed; m2 is flapping (currently down). m3; 47 min ago"],
  ["adDg", `flapping: m2, m1 are flapping (1 currently down). ${advice}`],
  ["aadf", "failed: 1 of 4 members has failed; m2 is flapping. m3; 47 min ago"],
  ["aaR", "alive: All 2 members are alive. None is missing, none is suspected."],
  ["affl", "failed: 2 of 3 members have failed. m2, m1; the latest 48 min ago"],
])("%j: %s", (letters, expected) => {
  expect(verdict(letters)).toBe(expected);
});
