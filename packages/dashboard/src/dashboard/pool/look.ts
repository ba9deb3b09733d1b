/** How the page shows a member: one word for the member's status and the state of the failure detector together. */
import type { Member } from "../api/types.ts";

/** `flapping`: a damped member, whether it is up or down at the moment. `gone`: a failed member that has a successor, or was a shell. */
export const LOOKS = ["alive", "suspect", "flapping", "failed", "leaving", "left", "gone"] as const;
export type Look = (typeof LOOKS)[number];

export const LOOK_WORDS: Readonly<Record<Look, string>> = {
  alive: "alive",
  suspect: "suspected",
  flapping: "flapping",
  failed: "failed",
  leaving: "leaving",
  left: "left",
  gone: "gone",
};

export function lookOf({ status, state, replaced, damped }: Member): Look {
  if (replaced) return "gone";
  if (damped && (status === "alive" || status === "failed")) return "flapping";
  if (status === "alive") return state === "suspect" ? "suspect" : "alive";
  return status === "none" ? "left" : status;
}
