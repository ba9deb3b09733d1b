/** A chart of the last minutes with one or more lines. It moves to the left as new values arrive. */
import type { JSX } from "preact";
import { SAMPLES, type Sample } from "../pool/stats-history.ts";

export interface Line {
  readonly title: string;
  readonly value: keyof Sample;
  /** Class for the colour and the pattern of the line. */
  readonly style: "first" | "second" | "third";
}

interface ChartProps {
  readonly title: string;
  readonly lines: readonly Line[];
  readonly samples: readonly Sample[];
  /** Smallest upper end of the scale, so that noise does not fill the chart. */
  readonly least: number;
  text(value: number): string;
}

const WIDTH = 320;
const HEIGHT = 96;

export function Chart({ title, lines, samples, least, text }: ChartProps): JSX.Element {
  const most = niceMaximum(Math.max(least, ...samples.flatMap((sample) => lines.map(({ value }) => sample[value]))));
  const now = samples.at(-1);
  const points = (value: keyof Sample) =>
    samples
      .map((sample, i) => {
        const x = WIDTH - ((samples.length - 1 - i) / (SAMPLES - 1)) * WIDTH;
        return `${x.toFixed(1)},${(HEIGHT - (sample[value] / most) * HEIGHT).toFixed(1)}`;
      })
      .join(" ");
  return (
    <figure class="chart">
      <figcaption>
        <h3>{title}</h3>
        <ul>
          {lines.map(({ title: name, value, style }) => (
            <li key={value}>
              <span class={`dash ${style}`} />
              {name} <strong>{now ? text(now[value]) : "–"}</strong>
            </li>
          ))}
        </ul>
      </figcaption>
      <div class="plot">
        <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
          <path class="grid" d={`M0 0.5H${WIDTH}M0 ${HEIGHT / 2}H${WIDTH}M0 ${HEIGHT - 0.5}H${WIDTH}`} />
          {lines.map(({ value, style }) => (
            <polyline key={value} class={style} points={points(value)} />
          ))}
        </svg>
        <span class="most">{text(most)}</span>
      </div>
    </figure>
  );
}

/** 1, 2 or 5 times a power of ten. */
function niceMaximum(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5, 10].find((factor) => factor * power >= value) ?? 10) * power;
}
