/** The fields of the groups, with their titles and their numbers of members, and of those that are suspected or have failed. */
import type { JSX } from "preact";
import type { Member } from "../api/types.ts";
import { Mark } from "../common/mark.tsx";
import { countText, NAME_LETTERS, short } from "../common/text.ts";
import { LOOK_WORDS, type Look, lookOf } from "../pool/look.ts";
import type { Box, Group } from "./layout.ts";

interface GroupLabelsProps {
  readonly groups: readonly (Group & Box)[];
  readonly members: readonly Member[];
}

/** About 8 px for a letter, and 40 px for the count. The style sheet would cut a title at its end, where zones and versions differ. */
const lettersIn = (width: number): number => Math.min(NAME_LETTERS, Math.floor((width - 40) / 8));

export function GroupLabels({ groups, members }: GroupLabelsProps): JSX.Element {
  const countOf = (items: readonly number[], look: Look) =>
    items.filter((item) => members[item] && lookOf(members[item]) === look).length;
  const px = (length: number) => `${Math.round(length)}px`;
  return (
    <ul class="groups" aria-label="Groups">
      {groups.map(({ title, items, left, top, width, height }, i) => (
        <li key={i} style={{ left: px(left), top: px(top), width: px(width), height: px(height) }}>
          <strong>{short(title, lettersIn(width))}</strong>{" "}
          {countText(items.length - countOf(items, "left") - countOf(items, "gone"))}
          {(["suspect", "flapping", "failed"] as const).map((look) => {
            const count = countOf(items, look);
            return (
              count > 0 && (
                <span key={look}>
                  {" "}
                  <Mark look={look} /> {countText(count)} <span class="unseen">{LOOK_WORDS[look]}</span>
                </span>
              )
            );
          })}
        </li>
      ))}
    </ul>
  );
}
