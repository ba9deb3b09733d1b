/** The figures of a story: its measured and expected times, and its cost in packets. */
import { endOf, hasHearsayNodes, isEpidemic, type LabSettings, type Milestones } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { isNews, knowsColour } from "../model/marks.ts";
import { isDeath } from "../model/narration.ts";
import { differenceText, type Run, type Runs, timeUnitOf } from "../model/runs.ts";
import { countText, spanText, timeText } from "../model/text.ts";
import type { Frame, StoryFrame } from "../simulator/protocol.ts";

const ofRumour = { half: "Half know", most: "99 % know", all: "All know" };
const ofDeath = { firstSuspects: "First suspicion", firstKnows: "First verdict", all: "All know" };
const ofReturn = {
  firstSuspects: "First suspicion",
  firstClear: "First refutation arrives",
  clear: "All have the refutation",
};
const ofPool = { firstSuspects: "First suspicion", firstKnows: "First false verdict", clear: "All cleared" };

/** Where the expected times come from. */
const sources: Readonly<Record<string, string>> = {
  Planner: "Planner: calculated by hearsay plan.",
  Recurrence: "Recurrence: calculated round by round.",
};
const textbook = "Textbook: members send only once in each gossip interval.";

export function Figures({
  settings,
  story,
}: {
  readonly settings: LabSettings;
  readonly story: StoryFrame;
}): JSX.Element {
  const { subject, milestones, theory } = story;
  const rows: Partial<Record<keyof Milestones, string>> = isNews(subject)
    ? ofRumour
    : subject.kind !== "member"
      ? ofPool
      : isDeath(subject)
        ? ofDeath
        : ofReturn;
  const hasRounds = Object.keys(theory?.textbook ?? {}).length > 0;
  const planner = isEpidemic(settings.mode) ? "Recurrence" : settings.mode === "swim" ? "Planner" : "Expected";
  const notes = [
    theory && sources[planner],
    hasRounds && (isEpidemic(settings.mode) ? "Textbook: an approximation by a formula." : textbook),
  ].filter(Boolean);
  const cell = (ms: number | undefined) => <td class="number">{ms === undefined ? "–" : spanText(settings, ms)}</td>;
  return (
    <>
      <table class="figures">
        <thead>
          <tr>
            <th scope="col">Time until</th>
            <th scope="col" class="number">
              Measured
            </th>
            {theory && (
              <th scope="col" class="number">
                {planner}
              </th>
            )}
            {hasRounds && (
              <th scope="col" class="number">
                Textbook
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {(Object.entries(rows) as [keyof Milestones, string][]).map(([key, title]) => (
            <tr key={key}>
              <th scope="row">{title}</th>
              {cell(milestones[key])}
              {theory && cell(theory.planned[key])}
              {hasRounds && cell(theory?.textbook[key])}
            </tr>
          ))}
        </tbody>
      </table>
      {notes.length > 0 && <p class="small muted">{notes.join(" ")}</p>}
    </>
  );
}

/** The time and the packets of the present run, and of the previous run. */
export function Costs({ run, previous }: Runs): JSX.Element {
  const { settings, story } = run;
  const unit = timeUnitOf({ run, previous });
  const row = ({ story: { cost } }: Run, colour: string, title: string) => (
    <tr>
      <th scope="row">
        <span class={`dash ${colour}`} />
        {title}
        {!cost.isFinal && <span class="muted"> so far</span>}
      </th>
      <td class="number">{unit.text(cost.ms)}</td>
      <td class="number">{countText(cost.packets)}</td>
      <td class="number">
        {cost.isFinal && cost.ms > 0 ? countText(Math.round((cost.packets * unit.ms) / cost.ms)) : "–"}
      </td>
    </tr>
  );
  const hasRetransmitLimit = story.subject.kind === "rumour" && settings.mode === "swim" && !hasHearsayNodes(settings);
  return (
    <>
      <table class="figures costs">
        <thead>
          <tr>
            <th scope="col">{endOf(story.subject) === "all" ? "Until all know" : "Until cleared"}</th>
            {["Time", "Packets", `Per ${unit.name}`].map((title) => (
              <th key={title} scope="col" class="number">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {row(run, knowsColour(story), previous ? differenceText(run, previous) : "this run")}
          {previous && row(previous, "previous", differenceText(previous, run))}
        </tbody>
      </table>
      {hasRetransmitLimit && previous && previous.settings.fanout !== settings.fanout && (
        <p class="small muted">
          The table stops counting when all know, but gossip goes on. In a pool of 100, each member sends the rumour 12
          times: 1,200 packets in total, at any fan-out.
        </p>
      )}
    </>
  );
}

const faults: Readonly<Record<string, string>> = {
  crashed: "Crashed process",
  paused: "Paused process",
  killed: "Lost machine",
};

/** The latest three faults side by side: the time until all members knew the truth. The present one grows. */
export function Comparison({ frame: { earlier = [], story, now } }: { readonly frame: Frame }): JSX.Element {
  const rows = [...earlier, ...(story ? [story] : [])].flatMap(({ subject, milestones }) => {
    if (subject.kind !== "member") return [];
    const [end, result, colour] = isDeath(subject)
      ? [milestones.all, "all list it as dead", "dead"]
      : [milestones.clear, "all have cleared it", "refuted"];
    const ms = end ?? now - story!.startedAt;
    return {
      title: faults[subject.cause],
      ms,
      colour: end === undefined ? "idle" : colour,
      text: `${end === undefined ? "" : `${result} after `}${timeText(ms)}`,
    };
  });
  const longest = Math.max(8000, ...rows.map(({ ms }) => ms));
  return (
    <ul class="comparison" aria-label="Time until all members know">
      {rows.map(({ title, ms, colour, text }) => (
        <li key={title}>
          <strong>{title}:</strong> {text}
          <span class={`span ${colour}`} style={{ width: `${(100 * ms) / longest}%` }} />
        </li>
      ))}
    </ul>
  );
}
