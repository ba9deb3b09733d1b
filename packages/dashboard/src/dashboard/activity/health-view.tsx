/** The health of the members: their warnings above all views, and a table in the view Activity. */
import type { JSX } from "preact";
import { marked } from "../common/mark.tsx";
import { activityAddress } from "../common/route.ts";
import { Table } from "../common/table.tsx";
import { ageText, countText, short } from "../common/text.ts";
import type { MemberHealth } from "./health.ts";

const MOST_WARNINGS = 8;

const linkTo = (member: string) => <a href={activityAddress(member)}>{short(member)}</a>;

export function Warnings({ health }: { readonly health: readonly MemberHealth[] }): JSX.Element | null {
  const all = health.flatMap(({ member, warnings }) => warnings.map((text, rank) => ({ member, text, rank })));
  if (all.length === 0) return null;
  // Each member's first warning precedes all second ones, so that one member cannot fill the list.
  all.sort((a, b) => a.rank - b.rank);
  return (
    <section class="note" aria-label="Warnings">
      {all.slice(0, MOST_WARNINGS).map(({ member, text }, place) => (
        <p key={place}>
          {linkTo(member)}: {text}
        </p>
      ))}
      {all.length > MOST_WARNINGS && <p>{`And ${countText(all.length - MOST_WARNINGS)} more.`}</p>}
    </section>
  );
}

export function HealthTable({ health }: { readonly health: readonly MemberHealth[] }): JSX.Element {
  return (
    <Table
      title="Health"
      head={["Member", "Status", "#Lateness", "#Asked"]}
      rows={health}
      none="Not known yet."
      cells={({ member, status, warnings, latenessMs, ageMs }) => [
        linkTo(member),
        warnings.length > 0 ? marked("", status) : status,
        latenessMs === undefined ? "" : `${countText(latenessMs)} ms`,
        ageMs === undefined ? "" : ageMs < 5000 ? "just now" : `${ageText(ageMs)} ago`,
      ]}
    />
  );
}
