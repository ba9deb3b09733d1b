/** The figures of a story: its measured and expected times, and its cost in packets. */
import {
  endOf,
  hasHearsayNodes,
  isDeath,
  isEpidemic,
  type LabMode,
  type Milestones,
  type Subject,
} from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { isNews, knowsColour } from "../model/marks.ts";
import { differenceText, type Run, type Runs, timeUnitOf } from "../model/runs.ts";
import { countText, spanText, timeText } from "../model/text.ts";
import type { Frame } from "../simulator/protocol.ts";

const ofRumour = { half: "Half know", most: "99 % know", all: "All know" };
const ofDeath = { firstSuspects: "First suspicion", firstKnows: "First verdict", all: "All know" };
const ofReturn = { firstSuspects: "First suspicion", firstClear: "First correction", clear: "All cleared" };
const ofCut = { firstSuspects: "First suspicion", firstKnows: "First verdict", all: "Last verdict" };
const ofHealing = { firstClear: "First correction", clear: "All cleared" };
const ofPool = { firstSuspects: "First suspicion", firstKnows: "First false verdict", clear: "All cleared" };

/** The title of the expected times, and where they come from. */
function sourceOf(mode: LabMode): readonly [title: string, note?: string] {
  if (isEpidemic(mode)) return ["Recurrence", "Recurrence: calculated round by round."];
  return mode === "swim" ? ["Planner", "Planner: calculated by hearsay plan."] : ["Expected"];
}

/** The head of a table whose further columns have numbers. */
function head(first: string, ...titles: readonly string[]): JSX.Element {
  return (
    <thead>
      <tr>
        <th scope="col">{first}</th>
        {titles.map((title) => (
          <th key={title} scope="col" class="number">
            {title}
          </th>
        ))}
      </tr>
    </thead>
  );
}

function rowsOf(subject: Subject): Partial<Record<keyof Milestones, string>> {
  if (isNews(subject)) return ofRumour;
  if (subject.kind === "member") return isDeath(subject) ? ofDeath : ofReturn;
  return subject.kind === "pool" ? { cut: ofCut, healed: ofHealing, link: ofPool }[subject.cause] : ofPool;
}

export function Figures({ settings, story: { subject, milestones, theory } }: Run): JSX.Element {
  const [title, source] = sourceOf(settings.mode);
  const columns: Record<string, Milestones> = { Measured: milestones };
  if (theory) columns[title] = theory.planned;
  if (theory?.textbook.all !== undefined) columns.Textbook = theory.textbook;
  const textbook = isEpidemic(settings.mode)
    ? "an approximation by a formula"
    : "members send only once in each gossip interval";
  const notes = [theory && source, columns.Textbook && `Textbook: ${textbook}.`].filter(Boolean);
  const cell = (ms: number | undefined) => <td class="number">{ms === undefined ? "–" : spanText(settings, ms)}</td>;
  return (
    <>
      <table class="figures">
        {head("Time until", ...Object.keys(columns))}
        <tbody>
          {(Object.entries(rowsOf(subject)) as [keyof Milestones, string][]).map(([key, title]) => (
            <tr key={key}>
              <th scope="row">{title}</th>
              {Object.values(columns).map((times) => cell(times[key]))}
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
        {head(
          endOf(story.subject) === "all" ? "Until all know" : "Until cleared",
          "Time",
          "Packets",
          `Per ${unit.name}`,
        )}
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
