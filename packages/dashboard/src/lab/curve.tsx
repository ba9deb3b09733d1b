/** The measured curve of a story beside the expected one: members that know or suspect, by time since the start. */
import { isEpidemic, type LabSettings } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { knowsColour, stageWords } from "./marks.ts";
import type { StoryFrame } from "./simulator/protocol.ts";
import { countText, spanText } from "./text.ts";

const width = 440;
const height = 210;
/** The time axis has at least this length: ms. */
const shortestMs = 100;
const box = { left: 44, right: width - 12, top: 14, bottom: height - 34 };

interface CurveProps {
  readonly settings: LabSettings;
  readonly story: StoryFrame;
  readonly now: number;
}

export function Curve({ settings, story, now }: CurveProps): JSX.Element {
  const { curve, theory, audience, milestones } = story;
  const age = now - story.startedAt;
  const endsAt = milestones.all ?? milestones.clear;
  const last = curve[curve.length - 3] ?? 0;
  const untilMs =
    1.15 * Math.max(shortestMs, theory?.planned.all ?? 0, endsAt === undefined ? age : Math.max(last, endsAt));
  const most = Math.max(1, audience);
  const x = (ms: number) => box.left + (Math.min(ms, untilMs) / untilMs) * (box.right - box.left);
  const y = (members: number) => box.bottom - (Math.min(members, most) / most) * (box.bottom - box.top);
  const shownMs = Math.min(untilMs, age);
  const knows = steps(curve, 1, x, y, shownMs);
  const either = steps(curve, 3, x, y, shownMs);
  const area = (line: string) => `${line}V${y(0)}H${x(0)}Z`;
  const expected = theory?.curve.map(([ms, members]) => `${x(ms).toFixed(1)},${y(members).toFixed(1)}`).join(" ");
  const unitMs = isEpidemic(settings.mode) ? settings.intervalMs : 1;
  const ticks = ticksUpTo(untilMs / unitMs).map((units) => units * unitMs);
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
            {countText(Math.round(share * most))}
          </text>
        </g>
      ))}
      {ticks.map((ms) => (
        <text key={ms} x={x(ms)} y={box.bottom + 20} text-anchor="middle">
          {spanText(settings, ms)}
        </text>
      ))}
      <path class="suspect-area" fill-rule="evenodd" d={area(either) + area(knows)} />
      <path class="informed-area" d={area(knows)} />
      <path class="informed-line" d={knows} />
      {expected && <polyline class="theory-line" points={expected} />}
    </svg>
  );
}

/** Explains the colours of the curve. */
export function CurveKey({ story }: { readonly story: StoryFrame }): JSX.Element {
  const { subject, theory } = story;
  const [knows, suspects] = stageWords[subject.kind];
  return (
    <p class="small muted curve-key">
      <span class={`dash ${knowsColour(story)}`} />
      {knows}
      {suspects && <span class="dash suspect" />}
      {suspects}
      {theory && <span class="dash theory" />}
      {theory && "expected"}
    </p>
  );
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
