/** In the dashboard of a program: chooses the member whose figures the page shows. The page loads anew, so that no figure remains. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useDashboard } from "./common/dashboard.ts";
import { short } from "./common/text.ts";

export function MemberChoice(): JSX.Element {
  const { pool } = useDashboard();
  const [chosen, setChosen] = useState<string>();
  const others = pool.members.filter(({ name, status }) => status === "alive" && name !== pool.self);
  const names = [pool.self, ...others.map(({ name }) => name)].filter(Boolean).sort();
  const show = (event: Event) => {
    event.preventDefault();
    const name = chosen ?? pool.self;
    history.replaceState(null, "", `./${name === "" ? "" : `?member=${encodeURIComponent(name)}`}${location.hash}`);
    location.reload();
  };
  return (
    <form class="member-choice" onSubmit={show}>
      <label>
        Member{" "}
        <select value={chosen ?? pool.self} onChange={(event) => setChosen(event.currentTarget.value)}>
          {names.map((name) => (
            <option key={name} value={name}>
              {short(name)}
            </option>
          ))}
          <option value="">any that answers</option>
        </select>
      </label>
      <button type="submit">Show</button>
    </form>
  );
}
