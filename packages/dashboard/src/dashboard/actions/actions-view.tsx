/** The actions on members, events and encryption keys. */
import type { JSX } from "preact";
import { useDashboard } from "../common/dashboard.ts";
import { RotateKeys } from "./keys.tsx";
import { ChangeTags, ForceLeave, Join } from "./membership.tsx";
import { AskQuery, SendEvent } from "./messages.tsx";

export function ActionsView(): JSX.Element {
  const reason = useDashboard().obstacle;
  // The note gives the reason once for all forms.
  const obstacle = reason && "";
  return (
    <>
      {reason && <p class="note">{reason}</p>}
      <div class="actions">
        <SendEvent obstacle={obstacle} />
        <AskQuery obstacle={obstacle} />
        <ChangeTags obstacle={obstacle} />
        <ForceLeave obstacle={obstacle} />
        <Join obstacle={obstacle} />
        <RotateKeys obstacle={obstacle} />
      </div>
    </>
  );
}
