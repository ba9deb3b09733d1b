/** The session as a scenario file: the command line repeats it exactly. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Lab } from "../model/lab.ts";

export function Repeat({ lab }: { readonly lab: Lab }): JSX.Element {
  const [isCopied, setCopied] = useState(false);
  const scenario = lab.frame?.scenario;
  const copy = async (text: string) => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
  };
  return (
    <details class="repeat" onToggle={({ currentTarget }) => currentTarget.open && lab.look()}>
      <summary>Repeat this on the command line</summary>
      {scenario === undefined ? (
        <p>Only pools with SWIM, without crash reports, signed claims and false claims, can be repeated there.</p>
      ) : (
        <>
          <p>
            Save these lines as <code>lab.txt</code>. <code>hearsay sim run lab.txt</code> then gives the same history.
          </p>
          <textarea readOnly rows={10} aria-label="Scenario" value={scenario} />
          <button type="button" onClick={() => copy(scenario)}>
            {isCopied ? "Copied" : "Copy"}
          </button>
        </>
      )}
    </details>
  );
}
