/** The swarm catches its planted bugs with further seeds, shrinks a failing history, and is deterministic. */
import { expect, test } from "vitest";
import { fixedSeeds } from "../seeds.ts";
import { drawHistory } from "./draw.ts";
import { OWNER_SEEDS } from "./draw-owners.ts";
import type { History } from "./history.ts";
import { cases, historyOf, isCaught, losesWrites, restart, set, wait } from "./planted.ts";
import { aggregateCases } from "./planted-aggregates.ts";
import { eventCases } from "./planted-events.ts";
import { furtherOrderCases, mainOrderCases } from "./planted-order.ts";
import { furtherOwnerCases, mainOwnerCases } from "./planted-owners.ts";
import { furtherRecoveryCases, mainRecoveryCases } from "./planted-recovery.ts";
import { useCases } from "./planted-use.ts";
import { runHistory } from "./run.ts";
import { seedOffset } from "./seed-tests.ts";
import { shrink, testOf } from "./shrink.ts";

fixedSeeds();

const all = [
  ...cases,
  ...eventCases,
  ...mainOwnerCases,
  ...furtherOwnerCases,
  ...mainRecoveryCases,
  ...furtherRecoveryCases,
  ...useCases,
  ...aggregateCases,
  ...mainOrderCases,
  ...furtherOrderCases,
];

test.each(all)("%s", async (...planted) => {
  for (const seed of [seedOffset + 2, seedOffset + 3]) expect(await isCaught(planted, seed), `seed ${seed}`).toBe(true);
});

test("a failing history is shrunk, and printed as a test that fails in the same way", async () => {
  const kind = "shared data: state file";
  const { steps } = cases.find(([name]) => name === kind)![2];
  const noisy = historyOf([set("n0"), wait(500), ...restart("n1"), wait(500), ...steps, set("n1")], {
    seed: seedOffset + 1,
    isEncrypted: true,
  });
  const small = await shrink(noisy, kind, { plant: losesWrites });
  expect(small).toMatchObject({ nodes: [{ name: "n2" }], steps: [set("n2"), { do: "save" }, { do: "stop" }] });
  expect(small).not.toHaveProperty("isEncrypted");
  const printed: History[] = [];
  new Function("test", "expectNoViolation", testOf(small, kind))(
    (_: string, body: () => void) => body(),
    (history: History) => printed.push(history),
  );
  expect(printed).toEqual([small]);
});

test.each([1, 2, 3, 6, OWNER_SEEDS + 6].map((seed) => seedOffset + seed))(
  "the seed %i has one history",
  async (seed) => {
    const { digest } = await runHistory(drawHistory(seed));
    expect((await runHistory(drawHistory(seed))).digest).toBe(digest);
    expect((await runHistory({ ...drawHistory(seed), seed: seed + 1 })).digest).not.toBe(digest);
  },
);
