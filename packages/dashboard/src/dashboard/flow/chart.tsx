/** A chart of the last minutes with one or more lines. It moves to the left as new values arrive. */
import type { JSX } from "preact";
import { timeText } from "../common/text.ts";
import { type Sample, SPAN_MS } from "./samples.ts";

interface Line {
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
  /** Position of the pointer on the time axis of any chart: 0 … 1. */
  readonly pointer: number | undefined;
  onPointer(pointer: number | undefined): void;
  text(value: number): string;
}

const WIDTH = 320;
const HEIGHT = 96;

export function Chart({ title, lines, samples: all, least, pointer, onPointer, text }: ChartProps): JSX.Element {
  const samples = all.filter((sample) => lines.every(({ value }) => !Number.isNaN(sample[value])));
  const most = niceMaximum(Math.max(least, ...samples.flatMap((sample) => lines.map(({ value }) => sample[value]))));
  const start = (samples.at(-1)?.time ?? 0) - SPAN_MS;
  const share = (time: number) => (time - start) / SPAN_MS;
  const distance = ({ time }: Sample) => Math.abs(share(time) - (pointer ?? 1));
  const shown = samples.toSorted((a, b) => distance(a) - distance(b))[0];
  const minutes = samples.length === 0 ? [] : [0, 1, 2].map((i) => (Math.ceil(start / 60_000) + i) * 60_000);
  const x = (time: number) => (share(time) * WIDTH).toFixed(1);
  const points = (value: keyof Sample) =>
    samples.map((sample) => `${x(sample.time)},${(HEIGHT - (sample[value] / most) * HEIGHT).toFixed(1)}`).join(" ");
  const point = ({ clientX, currentTarget }: PointerEvent) => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    onPointer((clientX - left) / width);
  };
  const isPointed = pointer !== undefined && shown !== undefined;
  return (
    <figure class="chart">
      <figcaption>
        <h3>{title}</h3>
        <ul>
          {lines.map(({ title: name, value, style }) => (
            <li key={value}>
              <span class={`dash ${style}`} />
              {name} <strong>{shown ? text(shown[value]) : "–"}</strong>
            </li>
          ))}
        </ul>
      </figcaption>
      <div class="plot" onPointerMove={point} onPointerDown={point} onPointerLeave={() => onPointer(undefined)}>
        <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
          <path
            class="grid"
            d={`M0 0.5H${WIDTH}M0 ${HEIGHT / 2}H${WIDTH}M0 ${HEIGHT - 0.5}H${WIDTH}${minutes.map((time) => `M${x(time)} 0V${HEIGHT}`).join("")}`}
          />
          {isPointed && <path class="pointer" d={`M${x(shown.time)} 0V${HEIGHT}`} />}
          {lines.map(({ value, style }) => (
            <polyline key={value} class={style} points={points(value)} />
          ))}
        </svg>
        <span class="most">{text(most)}</span>
        {(isPointed ? [shown.time] : minutes).map((time) => (
          <time key={time} style={{ left: `${100 * share(time)}%`, translate: `${-100 * share(time)}%` }}>
            {timeText(new Date(time)).slice(-8, isPointed ? undefined : -3)}
          </time>
        ))}
      </div>
    </figure>
  );
}

/** 1, 2 or 5 times a power of ten. */
function niceMaximum(value: number): number {
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5, 10].find((factor) => factor * power >= value) ?? 10) * power;
}
