/** Events in words, with the status that a member has after them. */
import type { Look } from "../pool/look.ts";
import type { PoolEvent } from "../pool/pool.ts";
import { short } from "./text.ts";

const WORDS: Readonly<Record<string, readonly [text: string, look?: Look]>> = {
  "member-join": ["joined", "alive"],
  "member-leave": ["left", "left"],
  "member-failed": ["failed", "failed"],
  "member-update": ["was updated"],
  "member-reap": ["was removed from the list"],
  "member-suspect": ["is suspected", "suspect"],
  "member-refuted": ["refuted the suspicion", "alive"],
};

interface EventWords {
  readonly text: string;
  readonly look: Look | undefined;
}

export function eventWords({ type, detail }: PoolEvent): EventWords {
  if (type === "notice") return { text: detail, look: undefined };
  if (type === "user-event") return { text: detail === "" ? "user event" : `user event: ${detail}`, look: undefined };
  if (type === "query") return { text: `query from ${short(detail)}`, look: undefined };
  if (type === "member-update" && detail !== "") return { text: `has ${detail}`, look: undefined };
  const [text, look] = WORDS[type] ?? [type];
  return { text: type === "member-suspect" && detail !== "" ? `${text} by ${short(detail)}` : text, look };
}
