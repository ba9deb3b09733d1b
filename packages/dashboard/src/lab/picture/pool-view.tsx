/**
 * The ring of members. A click selects a member, and a line across the ring cuts the network. With the keyboard, the ring is a
 * slider over the members.
 */
import { Process, Stage } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { placeForKey } from "../../slider-keys.ts";
import type { Lab } from "../model/lab.ts";
import { labelsOf, tallyOf } from "../model/labels.ts";
import { marksOf, stageWords } from "../model/marks.ts";
import { countOf } from "../model/narration.ts";
import { countText } from "../model/text.ts";
import type { Frame } from "../simulator/protocol.ts";
import { readColours } from "./colours.ts";
import { Picture } from "./picture.ts";
import { cutOff, memberAt, type Point } from "./ring-layout.ts";

interface PoolViewProps {
  readonly lab: Lab;
  readonly selected: number | undefined;
  onSelect(member: number | undefined): void;
  onCut(members: readonly number[]): void;
}

/** Movements of the pointer below this are clicks: px. */
const shortestCut = 24;

export function PoolView({ lab, selected, onSelect, onCut }: PoolViewProps): JSX.Element {
  const canvas = useRef<HTMLCanvasElement>(null);
  const picture = useRef<Picture>(null);
  const line = useRef<[Point, Point] | undefined>(undefined);
  const chosen = useRef(selected);
  chosen.current = selected;

  useEffect(() => {
    const drawn = new Picture(canvas.current!, readColours());
    picture.current = drawn;
    const calm = matchMedia("(prefers-reduced-motion: reduce)");
    let request = 0;
    let last = performance.now();
    const draw = (now: number) => {
      lab.tick(now - last);
      last = now;
      const { frame, flights, clock } = lab;
      const looks = { selected: chosen.current, cut: line.current, isCalm: calm.matches, isStopped: !lab.isPlaying };
      if (frame !== undefined) drawn.draw({ frame, marks: marksOf(lab.settings, frame), flights, clock, ...looks });
      request = requestAnimationFrame(draw);
    };
    request = requestAnimationFrame(draw);
    const dark = matchMedia("(prefers-color-scheme: dark)");
    const recolour = () => (drawn.colours = readColours());
    dark.addEventListener("change", recolour);
    return () => {
      cancelAnimationFrame(request);
      dark.removeEventListener("change", recolour);
    };
  }, [lab]);

  const pointOf = (event: PointerEvent): Point => {
    const box = canvas.current!.getBoundingClientRect();
    return { x: event.clientX - box.x - box.width / 2, y: event.clientY - box.y - box.height / 2 };
  };
  const onPointerDown = (event: PointerEvent) => {
    const from = pointOf(event);
    line.current = [from, from];
    canvas.current!.setPointerCapture(event.pointerId);
  };
  const onPointerMove = (event: PointerEvent) => {
    if (line.current) line.current = [line.current[0], pointOf(event)];
  };
  const onPointerUp = () => {
    const drawn = line.current;
    line.current = undefined;
    if (!drawn || !picture.current) return;
    const [from, to] = drawn;
    const { layout } = picture.current;
    if (Math.hypot(to.x - from.x, to.y - from.y) < shortestCut) {
      const member = memberAt(layout, to.x, to.y);
      onSelect(member === selected ? undefined : member);
      return;
    }
    const members = cutOff(layout, from, to);
    if (members) onCut(members);
  };

  const { frame, settings } = lab;
  const last = settings.members - 1;
  const onKeyDown = (event: KeyboardEvent) => {
    const member = placeForKey(event.key, selected ?? -1, settings.members);
    if (member === undefined) return;
    event.preventDefault();
    onSelect(member < 0 ? undefined : member);
  };
  const [count, counted] = frame ? countOf(frame) : [];
  const labels = frame && labelsOf(frame);
  return (
    <div class="stage">
      <div
        class="ring"
        role="slider"
        tabIndex={0}
        aria-label="Selected member"
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={selected ?? 0}
        aria-valuetext={selected === undefined ? "none" : memberText(frame, selected)}
        onKeyDown={onKeyDown}
      >
        <canvas
          ref={canvas}
          onPointerDown={onPointerDown}
          onPointerMove={onPointerMove}
          onPointerUp={onPointerUp}
          onPointerCancel={() => (line.current = undefined)}
        />
        <div class={labels ? "ring-count tally" : "ring-count"} aria-hidden="true">
          {labels ? (
            tallyOf(labels.texts).map(([text, members]) => <strong key={text}>{`${members} × ${text}`}</strong>)
          ) : (
            <strong>{count !== undefined && countText(count)}</strong>
          )}
          <span>{labels?.title ?? counted}</span>
        </div>
      </div>
    </div>
  );
}

function memberText(frame: Frame | undefined, member: number): string {
  const process = frame?.processes[member];
  const state = process === Process.dead ? "dead" : process === Process.paused ? "paused" : "running";
  const stages: readonly number[] = [Stage.knows, Stage.suspects, Stage.forgot];
  const words = frame?.story && stageWords[frame.story.subject.kind][stages.indexOf(frame.stages[member]!)];
  const view = words ? `, ${words}` : "";
  const labels = frame && labelsOf(frame);
  const label = labels?.texts[member] ? `, ${labels.title}: ${labels.texts[member]}` : "";
  return `member ${member}, ${state}${view}${label}`;
}
