/** Changes a replicated key that all members share. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useDashboard } from "../common/dashboard.ts";
import { ActionForm, type ActionProps, Field } from "./action-form.tsx";

export function ChangeSharedKey({ obstacle }: ActionProps): JSX.Element {
  const { api } = useDashboard();
  const [key, setKey] = useState("");
  const [value, setValue] = useState("");
  return (
    <ActionForm
      title="Shared key"
      about="Replicated state that every member may write and read. An empty value deletes the key."
      verb="Write key"
      obstacle={obstacle}
      consequence={() =>
        value === ""
          ? `The key "${key}" will be deleted on all members.`
          : `All members will have the value ${asJson(value)} for "${key}". An earlier value is lost.`
      }
      run={async () => {
        const path = `v1/shared/${encodeURIComponent(key)}`;
        if (value === "") await api.json(path, { method: "DELETE" });
        else await api.json(path, { method: "PUT", body: `{"value":${asJson(value)}}` });
        return value === "" ? `Deleted ${key}.` : `Wrote ${key}.`;
      }}
    >
      <Field title="Key" value={key} onValue={setKey} placeholder="feature/new-search" />
      <Field title="Value" value={value} onValue={setValue} isOptional placeholder="JSON or text" />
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
