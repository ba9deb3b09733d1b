/** The course: all tours in their order. */
import type { JSX } from "preact";
import { type Tour, tours } from "./tours.ts";

interface TourListProps {
  readonly running: Tour | undefined;
  /** Whether the list comes before the settings where the two share a column. */
  readonly isFirst: boolean;
  onTour(tour: Tour): void;
}

export function TourList({ running, isFirst, onTour }: TourListProps): JSX.Element {
  return (
    <section class={isFirst ? "tours first" : "tours"} aria-labelledby="course">
      <h2 id="course">A course in {tours.length} short tours</h2>
      <ol>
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
