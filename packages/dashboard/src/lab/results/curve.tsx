/** The curve of a run beside the expected curve and the previous run: members that know or suspect, by time since the start. */
import type { JSX } from "preact";
import { knowsColour, stageWords } from "../model/marks.ts";
import { differenceText, type Runs, timeUnitOf } from "../model/runs.ts";
import { countText } from "../model/text.ts";
import type { StoryFrame } from "../simulator/protocol.ts";

const width = 440;
const height = 210;
/** The time axis has at least this length: ms. */
const shortestMs = 100;
const box = { left: 50, right: width - 12, top: 14, bottom: height - 34 };

export function Curve({ run, previous, now }: Runs & { readonly now: number }): JSX.Element {
  const { story } = run;
  const { curve, theory, audience } = story;
  const age = now - story.startedAt;
  const untilMs = 1.15 * Math.max(shortestMs, lengthOf(story, age), previous ? lengthOf(previous.story) : 0);
  const most = Math.max(1, audience);
  const x = (ms: number) => box.left + (Math.min(ms, untilMs) / untilMs) * (box.right - box.left);
  const y = (members: number) => box.bottom - (Math.min(members, most) / most) * (box.bottom - box.top);
  const shownMs = Math.min(untilMs, age);
  const knows = steps(curve, 1, x, y, shownMs);
  const either = steps(curve, 3, x, y, shownMs);
  const area = (line: string) => `${line}V${y(0)}H${x(0)}Z`;
  const expected = theory?.curve.map(([ms, members]) => `${x(ms).toFixed(1)},${y(members).toFixed(1)}`).join(" ");
  const unit = timeUnitOf({ run, previous });
  const ticks = ticksUpTo(untilMs / unit.ms).map((units) => units * unit.ms);
  // Pools of different sizes share an axis in per cent.
  const hasShares = previous !== undefined && previous.story.audience !== audience;
  const previousLine = (other: StoryFrame) =>
    steps(
      other.curve,
      hasOnlySuspicions(other) ? 3 : 1,
      x,
      (members) => y((members * most) / Math.max(1, other.audience)),
      other.cost.isFinal ? untilMs : other.cost.ms,
    );
  return (
    <svg
      class={`curve ${knowsColour(story)}`}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label={summary(story)}
    >
      {[0, 0.5, 1].map((share) => (
        <g key={share}>
          <line class="grid" x1={box.left} x2={box.right} y1={y(share * most)} y2={y(share * most)} />
          <text x={box.left - 8} y={y(share * most) + 4} text-anchor="end">
            {hasShares ? `${100 * share} %` : countText(Math.round(share * most))}
          </text>
        </g>
      ))}
      {ticks.map((ms) => (
        <text key={ms} x={x(ms)} y={box.bottom + 20} text-anchor="middle">
          {unit.text(ms)}
        </text>
      ))}
      <path class="suspect-area" fill-rule="evenodd" d={area(either) + area(knows)} />
      <path class="informed-area" d={area(knows)} />
      {previous && <path class="previous-line" d={previousLine(previous.story)} />}
      <path class="informed-line" d={knows} />
      {expected && <polyline class="theory-line" points={expected} />}
    </svg>
  );
}

/** Explains the colours of the curve. */
export function CurveKey({ run, previous }: Runs): JSX.Element {
  const { subject, theory, milestones } = run.story;
  const [knows, suspects, forgot] = stageWords[subject.kind];
  // A verdict from before the run may have been forgotten already.
  const mayHaveForgotten = forgot && (run.story.forgot > 0 || milestones.firstKnows === 0);
  const before = previous && hasOnlySuspicions(previous.story) ? "previous suspicions" : "previous run";
  const lines = [
    [knowsColour(run.story), mayHaveForgotten ? `${knows}, or ${forgot}` : knows],
    ["suspect", suspects],
    ["theory", theory && "expected"],
    ["previous", previous && `${before}: ${differenceText(previous, run)}`],
  ];
  return (
    <p class="small muted curve-key">
      {lines
        .filter(([, text]) => text)
        .map(([colour, text]) => (
          <span key={colour}>
            <span class={`dash ${colour}`} />
            {text}
          </span>
        ))}
    </p>
  );
}

const hasOnlySuspicions = ({ milestones }: StoryFrame) =>
  milestones.firstSuspects !== undefined && milestones.firstKnows === undefined;

/** The time that a story needs on the axis: ms. A story that still goes on needs its whole `age`. */
function lengthOf({ curve, theory, milestones }: StoryFrame, age = 0): number {
  const last = curve[curve.length - 3] ?? 0;
  return Math.max(last, theory?.planned.all ?? 0, milestones.all ?? milestones.clear ?? age);
}

/** A line with steps. Column 1: members that know; 3: these and the suspecting ones. */
function steps(
  curve: Float64Array,
  column: 1 | 3,
  x: (ms: number) => number,
  y: (members: number) => number,
  untilMs: number,
): string {
  let path = `M${x(0)} ${y(0)}`;
  for (let at = 0; at < curve.length; at += 3) {
    const members = curve[at + 1]! + (column === 3 ? curve[at + 2]! : 0);
    path += `H${x(curve[at]!).toFixed(1)}V${y(members).toFixed(1)}`;
  }
  return `${path}H${x(untilMs).toFixed(1)}`;
}

/** Round numbers from 0 on. The last one leaves space for its text. */
function ticksUpTo(until: number): number[] {
  const rough = until / 4;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((size) => size >= rough)!;
  return Array.from({ length: Math.floor((0.95 * until) / step) + 1 }, (_, i) => i * step);
}

function summary({ knows, suspects, audience }: StoryFrame): string {
  return `Curve over time: ${knows} of ${audience} members know, ${suspects} suspect.`;
}
