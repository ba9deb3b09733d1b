/** The labelled fields of forms and filters. */
import type { JSX } from "preact";

interface Props<T> {
  readonly title: string;
  readonly value: T;
  onValue(value: T): void;
}

type FieldProps = Props<string> & { readonly isOptional?: boolean; readonly placeholder?: string };

export function Field({ title, value, isOptional = false, placeholder, onValue }: FieldProps): JSX.Element {
  return (
    <label>
      <span>
        {title}
        {isOptional && <span class="muted"> (optional)</span>}
      </span>
      <input
        type="text"
        autocomplete="off"
        spellcheck={false}
        required={!isOptional}
        placeholder={placeholder}
        value={value}
        onInput={(event) => onValue(event.currentTarget.value)}
      />
    </label>
  );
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
