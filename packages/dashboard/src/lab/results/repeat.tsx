/** The session as a scenario file: the command line repeats it exactly. */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Lab } from "../model/lab.ts";

/** The button shows the result of a click for this time, because the scenario grows while time runs: ms. */
const resultMs = 2000;

export function Repeat({ lab }: { readonly lab: Lab }): JSX.Element {
  const [result, setResult] = useState<string | undefined>(undefined);
  useEffect(() => {
    if (result === undefined) return;
    const timer = setTimeout(() => setResult(undefined), resultMs);
    return () => clearTimeout(timer);
  }, [result]);
  const scenario = lab.isStarting ? "" : lab.frame?.scenario;
  const copy = async (text: string) => {
    try {
      await navigator.clipboard.writeText(text);
      setResult("Copied");
    } catch {
      setResult("The browser has refused: copy the lines by hand");
    }
  };
  return (
    <details class="repeat">
      <summary>Repeat this on the command line</summary>
      {scenario === undefined ? (
        <p>Only pools with SWIM, without crash reports, signed claims and false claims, can be repeated there.</p>
      ) : (
        <>
          <p>
            Save these lines as <code>lab.txt</code>. <code>hearsay sim run lab.txt</code> then gives the same history.
          </p>
          {/* A text that changes cannot be selected. */}
          <textarea readOnly rows={10} aria-label="Scenario" value={scenario} onFocus={() => lab.pause()} />
          <button type="button" disabled={lab.isStarting} onClick={() => copy(scenario)}>
            {result ?? "Copy"}
          </button>
        </>
      )}
    </details>
  );
}
