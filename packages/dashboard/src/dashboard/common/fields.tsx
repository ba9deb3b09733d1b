/** The labelled fields of forms and filters. */
import type { JSX, TargetedKeyboardEvent } from "preact";

interface Props<T> {
  readonly title: string;
  readonly value: T;
  onValue(value: T): void;
}

const VERBATIM = { autocomplete: "off", spellcheck: false };
/** Most rows to which a text field grows. A longer text scrolls, so that the form's button stays in view. */
const MOST_ROWS = 8;

/** A name or an address: one line, which is required. */
export function Field({ title, onValue, ...field }: Props<string> & { readonly placeholder?: string }): JSX.Element {
  return (
    <label>
      <span>{title}</span>
      <input type="text" {...VERBATIM} required {...field} onInput={(event) => onValue(event.currentTarget.value)} />
    </label>
  );
}

/** A value or a payload, which can be empty or have several lines. Enter submits the form, and Shift+Enter breaks the line. */
export function ContentField({ title, value, onValue }: Props<string>): JSX.Element {
  return (
    <label>
      <span>
        {title}
        <span class="muted"> (optional)</span>
      </span>
      <textarea
        {...VERBATIM}
        rows={Math.min(MOST_ROWS, value.split("\n").length)}
        value={value}
        onInput={(event) => onValue(event.currentTarget.value)}
        onKeyDown={submitOnEnter}
      />
    </label>
  );
}

function submitOnEnter(event: TargetedKeyboardEvent<HTMLTextAreaElement>): void {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  event.currentTarget.form?.requestSubmit();
}

export function Search({ onValue, ...field }: { placeholder: string; value: string; onValue(value: string): void }) {
  return (
    <label class="search">
      Search <input type="search" {...field} onInput={(event) => onValue(event.currentTarget.value)} />
    </label>
  );
}

export function Checkbox({ title, value, onValue }: Props<boolean>): JSX.Element {
  return (
    <label class="check">
      <input type="checkbox" checked={value} onChange={(event) => onValue(event.currentTarget.checked)} />
      {title}
    </label>
  );
}

/** @param options each with its value and its text. Without a text, the menu shows the value. */
export function Select<T extends string>({ title, value, options, onValue }: Props<T> & { options: string[][] }) {
  return (
    <label>
      {title}{" "}
      <select value={value} onChange={(event) => onValue(event.currentTarget.value as T)}>
        {options.map(([one, text = one]) => (
          <option key={one} value={one}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}
