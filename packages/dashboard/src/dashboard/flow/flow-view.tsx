/** What moves in the pool: charts of the agent's traffic, and the events as they arrive. */
import "./flow.css";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Stats } from "../api/types.ts";
import { useDashboard, useKept } from "../common/dashboard.ts";
import { EventList } from "../common/event-list.tsx";
import { Select } from "../common/fields.tsx";
import { bytesText, countText, millisecondsText, perSecond, short } from "../common/text.ts";
import { usePolled } from "../common/use-polled.ts";
import type { PoolEvent } from "../pool/pool.ts";
import { Chart } from "./chart.tsx";
import { samplesOf } from "./samples.ts";

const KINDS: Readonly<Record<string, (event: PoolEvent) => boolean>> = {
  "all events": () => true,
  "member changes": ({ type }) => type.startsWith("member-"),
  "user events": ({ type }) => type === "user-event",
  queries: ({ type }) => type === "query",
};

export function FlowView(): JSX.Element {
  const dashboard = useDashboard();
  const { pool } = dashboard;
  const { answer, problem } = usePolled<{ samples: Stats[] }>(dashboard, "v1/stats/history", 2000);
  const samples = useMemo(() => samplesOf(answer?.samples ?? []), [answer]);
  const [pointer, onPointer] = useState<number>();
  const common = { samples, pointer, onPointer };
  const kinds = Object.keys(KINDS).slice(0, dashboard.isOfProgram ? 2 : undefined);
  const [kind, setKind] = useKept("flow kind", "all events");
  /** The events at the moment when the user stopped the list. */
  const [stopped, setStopped] = useState<readonly PoolEvent[]>();
  const events = (stopped ?? pool.events).filter(KINDS[kind]!).slice(0, 200);
  return (
    <div class="flow">
      <section aria-labelledby="charts-title">
        <h2 id="charts-title">Traffic of {short(pool.self) || "the agent"}</h2>
        {problem !== undefined && <p class="problem">Not known: {problem}</p>}
        <div class="charts">
          <Chart
            title="Packets"
            {...common}
            least={5}
            text={perSecond}
            lines={[
              { title: "received", value: "packetsReceived", style: "first" },
              { title: "sent", value: "packetsSent", style: "second" },
            ]}
          />
          <Chart
            title="Bandwidth"
            {...common}
            least={1000}
            text={(value) => `${bytesText(value)}/s`}
            lines={[
              { title: "received", value: "bytesReceived", style: "first" },
              { title: "sent", value: "bytesSent", style: "second" },
            ]}
          />
          <Chart
            title="Round trip of probes"
            {...common}
            least={1}
            text={millisecondsText}
            lines={[
              { title: "median", value: "probeMedianMs", style: "first" },
              { title: "99 %", value: "probeSlowMs", style: "second" },
            ]}
          />
          <Chart
            title="Waiting broadcasts"
            {...common}
            least={10}
            text={(value) => countText(Math.round(value))}
            lines={[
              { title: "members", value: "memberQueue", style: "first" },
              { title: "events", value: "eventQueue", style: "second" },
              { title: "queries", value: "queryQueue", style: "third" },
            ]}
          />
          <Chart
            title="Health score (0 is healthy)"
            {...common}
            least={8}
            text={(value) => String(value)}
            lines={[{ title: "score", value: "healthScore", style: "first" }]}
          />
        </div>
        <p class="muted small">
          The last three minutes. Point at a chart to read earlier values. Bandwidth counts UDP and TCP.
        </p>
      </section>
      <section aria-labelledby="events-title">
        <h2 id="events-title">Events</h2>
        {dashboard.isOfProgram && <p class="muted small">A program’s page shows no user events and no queries.</p>}
        <div class="choices">
          <Select title="Show" value={kind} options={kinds.map((name) => [name])} onValue={setKind} />
          <button type="button" onClick={() => setStopped(stopped ? undefined : pool.events)}>
            {stopped ? "Continue" : "Pause the list"}
          </button>
        </div>
        <EventList events={events} />
      </section>
    </div>
  );
}
