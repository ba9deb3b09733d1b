/** The zones that bridges connect with the agent's pool. Their members are in pools of their own, so the map has only their numbers. */
import type { JSX } from "preact";
import { useDashboard } from "../common/dashboard.ts";
import { Mark } from "../common/mark.tsx";
import { countText, short } from "../common/text.ts";
import { usePolled } from "../common/use-polled.ts";

/** `GET /v1/zones`. */
interface Zones {
  readonly zone: string;
  readonly zones: readonly { readonly name: string; readonly members: number; readonly region?: string }[];
  readonly lost: readonly string[];
}

export function OtherZones(): JSX.Element | null {
  const dashboard = useDashboard();
  const { answer, problem } = usePolled<Zones>(dashboard, dashboard.can("l") ? "v1/zones" : undefined, 5000);
  if (problem !== undefined) return <p class="problem">The other zones are not known: {problem}</p>;
  const others = answer?.zones.filter(({ name }) => name !== answer.zone) ?? [];
  if (answer === undefined || others.length + answer.lost.length === 0) return null;
  return (
    <section class="other-zones" aria-labelledby="other-zones-title">
      <h2 id="other-zones-title">Other zones</h2>
      <ul class="legend">
        {others.map(({ name, members, region }) => (
          <li key={name}>
            <Mark look="alive" /> {short(name)}{" "}
            <span class="muted">{[region ?? [], countText(members)].flat().join(", ")}</span>
          </li>
        ))}
        {answer.lost.map((name) => (
          <li key={name}>
            <Mark look="failed" /> {short(name)} <span class="muted">not reachable</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
