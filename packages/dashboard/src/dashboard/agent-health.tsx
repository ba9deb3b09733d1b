/** What the agent itself has to report: that it is isolated, that a clock jumps, that packets cannot be sent. */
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
  const reasons = usePolled<Health>(dashboard, "v1/health", 5000).answer?.reasons ?? [];
  if (link.state.type !== "live" || reasons.length === 0) return null;
  return (
    <section class="note" aria-label={`Health of ${pool.self}`}>
      {reasons.map(({ code, message }) => (
        <p key={code + message}>
          <strong>{short(pool.self)}:</strong> {message}
        </p>
      ))}
    </section>
  );
}
