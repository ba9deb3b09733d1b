/** Totals of a signed pool agree after a power cut. */
import { test } from "vitest";
import { expectContributionToReturn, expectCountsWithoutProofs, expectSavedCountsToStay } from "./power-cut-stories.ts";

test("a writer takes its unsaved counts from peers that have dropped the proofs", expectCountsWithoutProofs);

test("older signed counts of a peer do not replace the counts that a writer has saved", expectSavedCountsToStay);

test.each([0, 30_000])(
  "a writer keeps its contribution if a peer with the proofs returns after %i ms",
  expectContributionToReturn,
);
