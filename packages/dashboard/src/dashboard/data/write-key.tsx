/** Changes a replicated key that all members share. */
import type { JSX } from "preact";
import { ActionForm, Field } from "../actions/action-form.tsx";
import { useDashboard } from "../common/dashboard.ts";
import { Pairs } from "../common/pairs.tsx";
import { clipped, short } from "../common/text.ts";
import { type KeyPage, type StateKey, typedValueText } from "../common/use-state-keys.ts";

export interface SharedKey extends Omit<StateKey, "member"> {
  readonly writer: string;
  readonly time: string;
}

export interface Draft {
  readonly key: string;
  readonly value: string;
}

interface WriteKeyProps {
  readonly scope: string;
  readonly draft: Draft;
  onDraft(draft: Draft): void;
}

export function WriteKey({ scope, draft: { key, value }, onDraft }: WriteKeyProps): JSX.Element {
  const { api, obstacle } = useDashboard();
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
      verb="Write key"
      obstacle={obstacle}
      consequence={async () => (
        <>
          {`The key "${key}" will be ${value === "" ? "deleted" : "written"} on all members.`}
          <Pairs
            pairs={[
              ["Old value", await present()],
              ["New value", value === "" ? "None" : clipped(asJson(value))],
            ]}
          />
        </>
      )}
      run={async () => {
        const path = `v1/shared/${encodeURIComponent(key)}?scope=${scope}`;
        if (value === "") await api.json(path, { method: "DELETE" });
        else await api.json(path, { method: "PUT", body: `{"value":${asJson(value)}}` });
        return value === "" ? `Deleted ${key}.` : `Wrote ${key}.`;
      }}
    >
      <Field title="Key" value={key} onValue={(key) => onDraft({ key, value })} placeholder="feature/new-search" />
      <Field
        title="Value"
        value={value}
        onValue={(value) => onDraft({ key, value })}
        isOptional
        placeholder="JSON or text"
      />
    </ActionForm>
  );
}

/** JSON stays as it was typed, because parsing rounds large integers. Other text becomes a string. */
function asJson(text: string): string {
  try {
    JSON.parse(text);
    return text;
  } catch {
    return JSON.stringify(text);
  }
}
