/**
 * The work of idle nodes, as the number of branches that the protocol code runs. It is the same on every machine, however busy.
 * `instrument.mjs` bundles this file for `bench/identity.mjs`.
 */
import type { IdentitySettings } from "@hearsay/features/identity/protocol/types";
import { ExtendedPool } from "@hearsay/sim";
import { createSigner, newKeyPair } from "../../packages/features/src/identity/node/ed25519.ts";
import { takeRuns } from "./coverage.ts";

/** Branches run per node and second in a simulated pool of 50 nodes. */
export function restWork(signedClaims: "off" | "enforce"): number {
  const size = 50;
  const seconds = 300;
  const identity = (): IdentitySettings => ({ signer: createSigner(newKeyPair(), 1), mode: "enforce", label: "" });
  const pool = new ExtendedPool({
    seed: 1,
    size,
    extensions: () => (signedClaims === "off" ? {} : { identity: identity() }),
  });
  pool.addConverged(size);
  pool.world.run(120_000);
  takeRuns(() => {});
  pool.world.run(seconds * 1000);
  return takeRuns(() => {}).branches / size / seconds;
}
