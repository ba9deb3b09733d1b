/** The buttons for the actions. The one that the visitor has not tried yet stands out. */
import type { LabAction } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import type { Lab } from "../model/lab.ts";
import { Icon } from "./icons.tsx";
import { offerOf, type Verb, verbs } from "./verbs.ts";

interface VerbBarProps {
  readonly lab: Lab;
  readonly selected: number | undefined;
  readonly tried: ReadonlySet<Verb>;
  onAct(verb: Verb, action: LabAction): void;
}

export function VerbBar({ lab, selected, tried, onAct }: VerbBarProps): JSX.Element | null {
  const { frame, settings } = lab;
  if (frame === undefined) return null;
  const offers = verbs.map((verb) => ({ verb, ...offerOf(verb, settings, frame, selected) }));
  const next = offers.find(({ verb, action }) => action !== undefined && !tried.has(verb))?.verb;
  return (
    <fieldset class="verbs" aria-label="Actions">
      {offers.map(({ verb, label, hint, icon, question, action }) => (
        <button
          key={verb}
          type="button"
          class={verb === next ? "verb primary" : "verb"}
          // With `disabled`, a button such as Heal would lose the focus through its own action.
          aria-disabled={action === undefined}
          onClick={() => action && (question === undefined || confirm(question)) && onAct(verb, action())}
        >
          <Icon name={icon} />
          <span class="verb-label">{label}</span>
          <span class="verb-hint">{hint}</span>
        </button>
      ))}
    </fieldset>
  );
}
