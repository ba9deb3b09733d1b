/** One step of a tour, with its result as soon as time has stopped there. */
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { Lab } from "../model/lab.ts";
import { type Tour, tours } from "./tours.ts";

interface TourCardProps {
  readonly lab: Lab;
  readonly tour: Tour;
  readonly step: number;
  onGo(tour: Tour, step: number): void;
  onEnd(): void;
}

export function TourCard({ lab, tour, step, onGo, onEnd }: TourCardProps): JSX.Element {
  const card = useRef<HTMLElement>(null);
  // The keyboard, screen readers and the view follow the tour.
  useEffect(() => {
    card.current?.focus({ preventScroll: true });
    card.current?.scrollIntoView({ block: "start" });
  }, [tour]);
  const isLast = step === tour.steps.length - 1;
  const { text, result } = tour.steps[step]!;
  const { frame, hasArrived } = lab;
  const next = tours[tours.indexOf(tour) + 1];
  const forward = (): readonly [label: string, go: () => void] => {
    if (!hasArrived) return ["Skip ahead", () => lab.skip()];
    if (!isLast) return ["Next", () => onGo(tour, step + 1)];
    return next ? ["Next tour", () => onGo(next, 0)] : ["End the course", onEnd];
  };
  const [label, go] = forward();
  const goBack = () => {
    // The first step has no button Back that could keep the focus.
    if (step === 1) card.current?.focus({ preventScroll: true });
    onGo(tour, step - 1);
  };
  return (
    <section class="tour panel" ref={card} tabIndex={-1} aria-labelledby="tour-title">
      <h2 id="tour-title" data-number={tours.indexOf(tour) + 1}>
        {tour.title}
      </h2>
      <div class="prose" aria-live="polite">
        <p>{text}</p>
        <p class="tour-result">{hasArrived && result(frame!)}</p>
      </div>
      <div class="tour-row">
        <button type="button" class="primary" onClick={go}>
          {label}
        </button>
        {step > 0 && (
          <button type="button" onClick={goBack}>
            Back
          </button>
        )}
        {go !== onEnd && (
          <button type="button" onClick={onEnd}>
            End
          </button>
        )}
        <span class="small muted">
          {step + 1} of {tour.steps.length} · {hasArrived ? "time has stopped" : "time runs"}
        </span>
      </div>
    </section>
  );
}
