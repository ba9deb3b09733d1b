/** Links to tours: the address `#tour=merge` opens the tour with that id. */
import { useEffect, useState } from "preact/hooks";
import { type Tour, tours } from "./tours.ts";

/** Opens the tour that the address names, at the start and after each change. Returns the id if no tour has it. */
export function useTourLink(open: (tour: Tour) => void): string | undefined {
  const [unknownId, setUnknownId] = useState<string | undefined>(undefined);
  useEffect(() => {
    const follow = () => {
      const id = new URLSearchParams(location.hash.slice(1)).get("tour") ?? undefined;
      const tour = tours.find((one) => one.id === id);
      setUnknownId(tour ? undefined : id);
      if (tour) open(tour);
    };
    follow();
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return unknownId;
}

/** Keeps the address in step with the running tour, so that a visitor can copy it. */
export function showTourLink(tour: Tour | undefined): void {
  const hash = tour ? `#tour=${tour.id}` : "";
  if (hash !== location.hash) history.replaceState(null, "", location.pathname + location.search + hash);
}
