/** Changes a replicated key that all members share. */
import { roundedInteger } from "@hearsay/agent/rounded-integer";
import type { JSX } from "preact";
import { ActionForm } from "../actions/action-form.tsx";
import { refusal } from "../api/client.ts";
import { useDashboard } from "../common/dashboard.ts";
import { Checkbox, Field } from "../common/fields.tsx";
import { Pairs } from "../common/pairs.tsx";
import { short } from "../common/text.ts";
import { type KeyPage, type StateKey, typedValueText } from "../common/use-state-keys.ts";

export interface SharedKey extends Omit<StateKey, "member"> {
  readonly writer: string;
  readonly time: string;
}

export interface Draft {
  readonly key: string;
  readonly value: string;
  readonly isJson: boolean;
}

/** The field has one line, and an empty field deletes the key. So it holds other strings as JSON. */
export function draftOf({ key, value }: SharedKey): Draft {
  const isLine = typeof value === "string" && /^.+$/.test(value);
  return { key, value: isLine ? value : JSON.stringify(value), isJson: !isLine };
}

interface WriteKeyProps {
  readonly scope: string;
  readonly draft: Draft;
  onDraft(draft: Draft): void;
}

export function WriteKey({ scope, draft, onDraft }: WriteKeyProps): JSX.Element {
  const { api } = useDashboard();
  const { key, value, isJson } = draft;
  /** Read anew, because the table may be seconds old or lack this key. A key is the first of those that begin with it. */
  const present = () =>
    api.json<KeyPage<SharedKey>>(`v1/shared?scope=${scope}&prefix=${encodeURIComponent(key)}`).then(
      ({ entries: [old] }) =>
        old?.key === key ? `${typedValueText(old)}, written by ${short(old.writer)}` : "The key does not exist.",
      (error: Error) => `Not known: ${error.message}`,
    );
  return (
    <ActionForm
      title="Write a shared key"
      about="An empty value deletes the key."
      verb={key !== "" && value === "" ? "Delete key" : "Write key"}
      consequence={async () => (
        <>
          {`The key "${key}" will be ${value === "" ? "deleted" : "written"} on all members.`}
          <Pairs
            pairs={[
              ["Old value", await present()],
              ["New value", value === "" ? "None" : typedValueText({ value: storedValue(draft) })],
            ]}
          />
        </>
      )}
      run={async () => {
        const path = `v1/shared/${encodeURIComponent(key)}?scope=${scope}`;
        if (value === "") await api.json(path, { method: "DELETE" });
        else await api.json(path, { method: "PUT", body: { value: storedValue(draft) } });
        return value === "" ? `Deleted ${key}.` : `Wrote ${key}.`;
      }}
    >
      <Field title="Key" value={key} onValue={(key) => onDraft({ ...draft, key })} placeholder="feature/new-search" />
      <Field title="Value" value={value} onValue={(value) => onDraft({ ...draft, value })} isOptional />
      <Checkbox title="Parse as JSON" value={isJson} onValue={(isJson) => onDraft({ ...draft, isJson })} />
    </ActionForm>
  );
}

/** The value to store, by the rule of `hearsay state set` and its flag `-json`. @throws ApiError */
function storedValue({ value, isJson }: Draft): unknown {
  if (!isJson) return value;
  const rounded = roundedInteger(value);
  if (rounded !== undefined) throw refusal(rounded);
  try {
    return JSON.parse(value);
  } catch (error) {
    throw refusal(`the value is not valid JSON: ${(error as Error).message}`);
  }
}
