/** The member list of the chosen member: status and version of each row, with a mark on the rows that have just changed. */
import { type ListRow, Process } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import type { Lab } from "../model/lab.ts";
import { countText } from "../model/text.ts";

export function MemberList({ lab, chosen }: { readonly lab: Lab; readonly chosen: number }): JSX.Element | null {
  const { settings, frame } = lab;
  if (settings.mode !== "swim") return <p class="member-list muted">Choose SWIM to see a member list with versions.</p>;
  if (frame?.processes[chosen] === Process.dead)
    return <p class="member-list muted">Member {chosen} is down, and has no member list.</p>;
  if (frame?.list === undefined) return null;
  const { owner, rows, length } = frame.list;
  return (
    <div class="member-list">
      <h2 id="list-title">The list of member {owner}</h2>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long list */}
      <section class="list-rows" tabIndex={0} aria-labelledby="list-title">
        <table>
          <thead>
            <tr>
              <th scope="col">Member</th>
              <th scope="col">Status</th>
              <th scope="col">Version</th>
              <th scope="col">Replaced</th>
            </tr>
          </thead>
          <tbody>{rows.map(rowOf)}</tbody>
        </table>
        {length > rows.length && <p class="muted">… and {countText(length - rows.length)} more members.</p>}
      </section>
    </div>
  );
}

function rowOf({ member, status, version, before, hasJustChanged }: ListRow): JSX.Element {
  return (
    <tr key={member} class={hasJustChanged ? "changed" : undefined}>
      <th scope="row">
        {member} {hasJustChanged && <mark>changed</mark>}
      </th>
      <td>{status}</td>
      <td>v{version}</td>
      <td>{before && <del>{before.status === "unknown" ? "no row" : `${before.status} v${before.version}`}</del>}</td>
    </tr>
  );
}
