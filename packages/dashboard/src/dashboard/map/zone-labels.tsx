/** The names of the zones above their discs, with their numbers of members, and of those that are suspected or have failed. */
import type { JSX } from "preact";
import type { Member } from "../api/types.ts";
import { Mark } from "../common/mark.tsx";
import { countText } from "../common/text.ts";
import { LOOK_WORDS, lookOf } from "../pool/look.ts";
import type { ZonePlace } from "./layout.ts";

interface ZoneLabelsProps {
  readonly zones: readonly ZonePlace[];
  readonly members: readonly Member[];
}

export function ZoneLabels({ zones, members }: ZoneLabelsProps): JSX.Element {
  return (
    <ul class="zones" aria-label="Zones">
      {zones.map(({ title, items, x, top, width }) => (
        <li
          key={title}
          style={{
            left: `${Math.round(x - width / 2)}px`,
            top: `${Math.round(top)}px`,
            width: `${Math.floor(width)}px`,
          }}
        >
          <strong>{title}</strong>
          {countText(items.length)}
          {(["suspect", "failed"] as const).map((look) => {
            const count = items.filter((item) => members[item] && lookOf(members[item]) === look).length;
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
