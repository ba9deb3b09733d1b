/** The member list as a table. Only the visible rows exist, so that lists of any length scroll smoothly. */
import "./members.css";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Member } from "../api/types.ts";
import { useDashboard, useKept } from "../common/dashboard.ts";
import { Search, Select } from "../common/fields.tsx";
import { MemberLink, Status } from "../common/mark.tsx";
import { addressText, ageText, countText, millisecondsText } from "../common/text.ts";
import { useCoordinates } from "../common/use-coordinates.ts";
import { LOOK_WORDS, lookOf } from "../pool/look.ts";
import { type Choice, COLUMNS, type Column, chosen } from "./filter.ts";

/** The height of a row in `members.css`. */
const ROW_PX = 37;
/** Rows above and below the visible ones. More rows hide the drawing during a quick scroll, and make each drawing slower. */
const SPARE_ROWS = 8;

const TITLES: Readonly<Record<Column, string>> = {
  name: "Name",
  status: "Status",
  address: "Address",
  since: "In this status",
  rtt: "Round trip",
};

export function MembersView(): JSX.Element {
  const dashboard = useDashboard();
  const { pool } = dashboard;
  const coordinates = useCoordinates(dashboard);
  const rtts = useMemo(() => new Map(coordinates?.map(({ member, rttMs }) => [member, rttMs])), [coordinates]);
  const [choice, setChoice] = useKept<Choice>("members choice", {
    text: "",
    look: "all",
    column: "name",
    isDescending: false,
  });
  const [top, setTop] = useState(0);

  const members = chosen(pool.members, choice, rtts);
  const first = Math.max(0, Math.min(Math.floor(top / ROW_PX), members.length - 1) - SPARE_ROWS);
  const shown = members.slice(first, first + Math.ceil(innerHeight / ROW_PX) + 2 * SPARE_ROWS);
  const rowsBelow = members.length - first - shown.length;
  const sort = (column: Column) => {
    setChoice({ ...choice, column, isDescending: column === choice.column && !choice.isDescending });
  };
  return (
    <>
      <div class="choices">
        <Search
          placeholder="name, address or tag=value"
          value={choice.text}
          onValue={(text) => setChoice({ ...choice, text })}
        />
        <Select
          title="Status"
          value={choice.look}
          options={[["all"], ...Object.entries(LOOK_WORDS)]}
          onValue={(look) => setChoice({ ...choice, look })}
        />
        <p role="status">
          {members.length === pool.members.length
            ? countText(members.length)
            : `${countText(members.length)} of ${countText(pool.members.length)}`}{" "}
          shown
        </p>
      </div>
      <section
        class="rows"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the table
        tabIndex={0}
        aria-label="Members"
        onScroll={(event) => setTop(event.currentTarget.scrollTop)}
      >
        <table aria-rowcount={members.length + 1}>
          <thead>
            <tr aria-rowindex={1}>
              {COLUMNS.map((column) => (
                <th
                  key={column}
                  scope="col"
                  class={column}
                  aria-sort={column !== choice.column ? "none" : choice.isDescending ? "descending" : "ascending"}
                >
                  <button type="button" onClick={() => sort(column)}>
                    {TITLES[column]}
                  </button>
                </th>
              ))}
              <th scope="col" class="tags">
                Tags
              </th>
            </tr>
          </thead>
          <tbody>
            {first > 0 && <tr class="spacer" style={{ height: `${first * ROW_PX}px` }} />}
            {shown.map((member, i) => (
              <Row
                key={member.name}
                member={member}
                index={first + i + 2}
                isSelf={member.name === pool.self}
                age={dashboard.now() - Date.parse(member.since)}
                rttMs={rtts.get(member.name)}
              />
            ))}
            {rowsBelow > 0 && <tr class="spacer" style={{ height: `${rowsBelow * ROW_PX}px` }} />}
          </tbody>
        </table>
        {members.length === 0 && <p class="muted">No member matches.</p>}
      </section>
    </>
  );
}

interface RowProps {
  readonly member: Member;
  readonly index: number;
  /** The member that serves the page. */
  readonly isSelf: boolean;
  readonly age: number;
  readonly rttMs: number | undefined;
}

function Row({ member, index, isSelf, age, rttMs }: RowProps): JSX.Element {
  return (
    <tr aria-rowindex={index}>
      <th scope="row" class="name">
        <MemberLink name={member.name} />
      </th>
      <td class="status">
        <Status look={lookOf(member)} />
      </td>
      <td class="address">{addressText(member)}</td>
      <td class="since">{ageText(age)}</td>
      <td class="rtt">{isSelf ? "this member" : rttMs === undefined ? "" : millisecondsText(rttMs)}</td>
      <td class="tags">
        {Object.entries(member.tags)
          .map((tag) => tag.join("="))
          .join(" ")}
      </td>
    </tr>
  );
}
