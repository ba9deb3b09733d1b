/** Icons of the actions: simple shapes, drawn with the colour of the text. */
import type { JSX } from "preact";

const paths = {
  infect:
    "M12 4v3m0 10v3M4 12h3m10 0h3M6.3 6.3l2.2 2.2m7 7 2.2 2.2m0-11.4-2.2 2.2m-7 7-2.2 2.2M12 9a3 3 0 1 0 0 6 3 3 0 0 0 0-6",
  kill: "M6 6l12 12M18 6 6 18",
  crash: "M13 3 5 14h6l-1 7 9-11h-6z",
  restart: "M19 12a7 7 0 1 1-2.2-5.1M17 3v4h-4",
  pause: "M8.5 5v14M15.5 5v14",
  cut: "M12 3v3m0 3v3m0 3v3m0 3v0M4 8l4 4-4 4M20 8l-4 4 4 4",
  heal: "M4 12h16M8 8l-4 4 4 4M16 8l4 4-4 4",
  play: "M8 5l11 7-11 7z",
  step: "M6 5l8 7-8 7zM18 5v14",
  rewind: "M18 5l-8 7 8 7zM6 5v14",
  dice: "M5 5h14v14H5zM9 9h.01M15 9h.01M12 12h.01M9 15h.01M15 15h.01",
} as const;
export type IconName = keyof typeof paths;

export function Icon({ name }: { readonly name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}
