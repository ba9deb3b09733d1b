/** Events in words, with the status that a member has after them. */
import type { Look } from "../pool/look.ts";
import type { PoolEvent } from "../pool/pool.ts";
import { short } from "./text.ts";

export const EVENT_WORDS: Readonly<Record<string, readonly [text: string, look?: Look]>> = {
  "member-join": ["joined", "alive"],
  "member-leave": ["left", "left"],
  "member-failed": ["failed", "failed"],
  "member-update": ["was updated"],
  "member-reap": ["was removed from the list"],
  "member-suspect": ["is suspected", "suspect"],
  "member-refuted": ["refuted the suspicion", "alive"],
};

export function eventWords({ type, detail }: PoolEvent): { readonly text: string; readonly look?: Look | undefined } {
  if (type === "notice") return { text: detail };
  if (type === "user-event") return { text: detail === "" ? "user event" : `user event: ${detail}` };
  if (type === "query") return { text: `query from ${short(detail)}` };
  if (type === "member-update" && detail !== "") return { text: `has ${detail}` };
  const [text, look] = EVENT_WORDS[type] ?? [type];
  return { text: type === "member-suspect" && detail !== "" ? `${text} by ${short(detail)}` : text, look };
}
