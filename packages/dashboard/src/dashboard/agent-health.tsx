/** The agent's own health warnings, such as isolation, a clock jump or lost messages. */
import type { JSX } from "preact";
import { useDashboard } from "./common/dashboard.ts";
import { short } from "./common/text.ts";
import { usePolled } from "./common/use-polled.ts";

interface Health {
  readonly reasons: readonly {
    readonly code: string;
    /** One line with the remedy. */
    readonly message: string;
  }[];
}

export function AgentHealth(): JSX.Element | null {
  const dashboard = useDashboard();
  const { link, pool } = dashboard;
  const { answer, problem } = usePolled<Health>(dashboard, "v1/health", 5000);
  const reasons = answer?.reasons ?? [];
  if (link.state.type !== "live" || (reasons.length === 0 && problem === undefined)) return null;
  return (
    <section class="note" aria-label={`Health of ${pool.self}`}>
      {problem !== undefined && <p>{`The health of ${short(pool.self)} is not known: ${problem}`}</p>}
      {reasons.map(({ code, message }) => (
        <p key={code + message}>
          <strong>{short(pool.self)}:</strong> {message}
        </p>
      ))}
    </section>
  );
}
