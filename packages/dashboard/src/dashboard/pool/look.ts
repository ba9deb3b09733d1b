/** How the page shows a member: one word for the member's status and the state of the failure detector together. */
import type { Member } from "../api/types.ts";

/** `gone`: a failed member that has a successor, or was a shell. */
export const LOOKS = ["alive", "suspect", "failed", "leaving", "left", "gone"] as const;
export type Look = (typeof LOOKS)[number];

export const LOOK_WORDS: Readonly<Record<Look, string>> = {
  alive: "alive",
  suspect: "suspected",
  failed: "failed",
  leaving: "leaving",
  left: "left",
  gone: "gone",
};

export function lookOf({ status, state, replaced }: Member): Look {
  if (replaced) return "gone";
  if (status === "alive") return state === "suspect" ? "suspect" : "alive";
  return status === "none" ? "left" : status;
}
