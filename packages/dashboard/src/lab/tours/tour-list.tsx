/** The course: all tours in their order. */
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { type Tour, tours } from "./tours.ts";

interface TourListProps {
  readonly running: Tour | undefined;
  /** Whether the list comes before the settings where the two share a column. */
  readonly isFirst: boolean;
  onTour(tour: Tour): void;
}

export function TourList({ running, isFirst, onTour }: TourListProps): JSX.Element {
  const list = useRef<HTMLOListElement>(null);
  const last = useRef(running);
  // A tour's card disappears with the focus, which then returns to that tour's button.
  useEffect(() => {
    if (running === undefined && last.current !== undefined && document.activeElement === document.body)
      list.current!.querySelectorAll("button")[tours.indexOf(last.current)]!.focus({ preventScroll: true });
    last.current = running;
  }, [running]);
  return (
    <section class={isFirst ? "tours first" : "tours"} aria-labelledby="course">
      <h2 id="course">A course in {tours.length} short tours</h2>
      <ol ref={list}>
        {tours.map((tour) => (
          <li key={tour.id}>
            <button type="button" aria-pressed={running === tour} onClick={() => onTour(tour)}>
              {tour.title}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}
