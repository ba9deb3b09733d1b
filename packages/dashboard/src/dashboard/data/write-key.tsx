/** Changes a replicated key that all members share. */
import { roundedInteger } from "@hearsay/agent/rounded-integer";
import type { JSX } from "preact";
import { ActionForm } from "../actions/action-form.tsx";
import { refusal } from "../api/client.ts";
import { useDashboard } from "../common/dashboard.ts";
import { Checkbox, ContentField, Field } from "../common/fields.tsx";
import { Pairs } from "../common/pairs.tsx";
import { clipped, differing, short, withOuterSpaces } from "../common/text.ts";
import { type KeyPage, type StateKey, typedValueText, wholeValueText } from "../common/use-state-keys.ts";

export interface SharedKey extends Omit<StateKey, "member"> {
  readonly writer: string;
  readonly time: string;
}

export interface Draft {
  readonly key: string;
  readonly value: string;
  readonly isJson: boolean;
  /** The key from which the draft was loaded, or to which it was written. `isJson` then holds only for that key. */
  readonly storedKey?: string;
}

/** A field drops carriage returns, and an empty field deletes the key. So the field holds such strings as JSON. */
export function draftOf({ key, value }: SharedKey): Draft {
  const isText = typeof value === "string" && /^[^\r]+$/.test(value);
  return { key, value: isText ? value : JSON.stringify(value), isJson: !isText, storedKey: key };
}

interface WriteKeyProps {
  readonly scope: string;
  readonly draft: Draft;
  onDraft(draft: Draft): void;
}

export function WriteKey({ scope, draft, onDraft }: WriteKeyProps): JSX.Element {
  const { api } = useDashboard();
  const { key, value, storedKey = key } = draft;
  const isJson = draft.isJson && key === storedKey;
  /** Read anew, because the table may be seconds old or lack this key. A key is the first of those that begin with it. */
  const present = () =>
    api.json<KeyPage<SharedKey>>(`v1/shared?scope=${scope}&prefix=${encodeURIComponent(key)}`).then(
      ({ entries: [old] }) => (old?.key === key ? old : "The key does not exist."),
      (error: Error) => `Not known: ${error.message}`,
    );
  const compared = async (): Promise<[old: string, next: string]> => {
    const old = await present();
    const next = value === "" ? "None" : wholeValueText({ value: storedValue(value, isJson) });
    if (typeof old === "string") return [old, clipped(next)];
    const texts = value === "" ? ([typedValueText(old), next] as const) : differing(wholeValueText(old), next);
    return [`${texts[0]}, written by ${short(old.writer)}`, texts[1]];
  };
  return (
    <ActionForm
      title="Write a shared key"
      about="An empty value deletes the key."
      verb={key !== "" && value === "" ? "Delete key" : "Write key"}
      consequence={async () => {
        const [old, next] = await compared();
        return (
          <>
            {`The key "${withOuterSpaces(key)}" will be ${value === "" ? "deleted" : "written"} on all members.`}
            <Pairs
              pairs={[
                ["Old value", old],
                ["New value", next],
              ]}
            />
          </>
        );
      }}
      run={async () => {
        onDraft({ key, value, isJson, storedKey: key });
        const path = `v1/shared/${encodeURIComponent(key)}?scope=${scope}`;
        if (value === "") await api.json(path, { method: "DELETE" });
        else await api.json(path, { method: "PUT", body: { value: storedValue(value, isJson) } });
        return `${value === "" ? "Deleted" : "Wrote"} ${withOuterSpaces(key)}.`;
      }}
    >
      <Field title="Key" value={key} onValue={(key) => onDraft({ ...draft, key })} placeholder="feature/new-search" />
      <ContentField title="Value" value={value} onValue={(value) => onDraft({ ...draft, value })} />
      <Checkbox title="Parse as JSON" value={isJson} onValue={(isJson) => onDraft({ key, value, isJson })} />
    </ActionForm>
  );
}

/** The value to store, by the rule of `hearsay state set` and its flag `-json`. @throws ApiError */
function storedValue(value: string, isJson: boolean): unknown {
  if (!isJson) return value;
  const rounded = roundedInteger(value);
  if (rounded !== undefined) throw refusal(rounded);
  try {
    return JSON.parse(value);
  } catch (error) {
    throw refusal(`the value is not valid JSON: ${(error as Error).message}`);
  }
}
