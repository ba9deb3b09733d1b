/** Everything that the page can change in the pool. */
import "./actions.css";
import type { JSX } from "preact";
import { useDashboard } from "../common/dashboard.ts";
import { RotateKeys } from "./keys.tsx";
import { ChangeTags, ForceLeave, Join } from "./membership.tsx";
import { AskQuery, SendEvent } from "./messages.tsx";
import { ChangeSharedKey } from "./state.tsx";

export function ActionsView(): JSX.Element {
  const { api, link } = useDashboard();
  // With a token, the agent would not have answered requests without it.
  const isReadOnly = api.token === "" && link.state.type === "live";
  const obstacle = isReadOnly ? "" : link.state.type === "live" ? undefined : "The agent is not connected.";
  return (
    <>
      {isReadOnly && (
        <p class="note">
          This agent has no token, so this page can only read. Start the agent with <code>-http-token=…</code> to act
          from here.
        </p>
      )}
      <div class="actions">
        <SendEvent obstacle={obstacle} />
        <AskQuery obstacle={obstacle} />
        <ChangeTags obstacle={obstacle} />
        <ChangeSharedKey obstacle={obstacle} />
        <ForceLeave obstacle={obstacle} />
        <Join obstacle={obstacle} />
        <RotateKeys obstacle={obstacle} />
      </div>
    </>
  );
}
