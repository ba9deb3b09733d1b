/** The symbol, word and colour for each member status and event in a terminal. */

import type { Style } from "./terminal-line.ts";

export type Status = "alive" | "suspect" | "leaving" | "left" | "failed" | "none";

/** The statuses in the output of `hearsay members`. A suspected member is listed as alive. */
export const LISTED_STATUSES: readonly string[] = ["alive", "leaving", "left", "failed"];

export const STATUS_LOOKS: Readonly<Record<Status, readonly [sign: string, style: Style]>> = {
  alive: ["●", "green"],
  suspect: ["◐", "yellow"],
  failed: ["✕", "red"],
  leaving: ["◌", "blue"],
  left: ["○", "blue"],
  none: ["·", "grey"],
};

/** The word for a member event, and the member's status after it. */
export const EVENT_WORDS: Readonly<Record<string, readonly [word: string, status: Status | undefined]>> = {
  "member-join": ["joined", "alive"],
  "member-suspect": ["suspected", "suspect"],
  "member-refuted": ["refuted", "alive"],
  "member-failed": ["failed", "failed"],
  "member-leave": ["left", "left"],
  "member-update": ["updated", undefined],
};
