/** The actions on members, events and encryption keys. */
import type { JSX } from "preact";
import { useDashboard } from "../common/dashboard.ts";
import { RotateKeys } from "./keys.tsx";
import { ChangeTags, ForceLeave, Join } from "./membership.tsx";
import { AskQuery, SendEvent } from "./messages.tsx";

export function ActionsView(): JSX.Element {
  const { obstacle } = useDashboard();
  return (
    <>
      {obstacle && <p class="note">{obstacle}</p>}
      <div class="actions">
        <SendEvent />
        <AskQuery />
        <ChangeTags />
        <ForceLeave />
        <Join />
        <RotateKeys />
      </div>
    </>
  );
}
