/** Connects the page to the simulator: the page is drawn again after changes, but only some times a second. */
import { useEffect, useState } from "preact/hooks";
import { Lab } from "./model/lab.ts";

const betweenMs = 80;

export function useLab(): Lab {
  const [lab] = useState(
    () => new Lab(new Worker(new URL("./simulator/worker.ts", import.meta.url), { type: "module" })),
  );
  const [, draw] = useState(0);
  useEffect(() => {
    let timer: number | undefined;
    lab.onChange = () => {
      timer ??= window.setTimeout(() => {
        timer = undefined;
        draw((count) => count + 1);
      }, betweenMs);
    };
    lab.onChange();
    return () => {
      lab.onChange = undefined;
      clearTimeout(timer);
    };
  }, [lab]);
  return lab;
}
