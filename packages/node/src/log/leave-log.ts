/** Wraps a node's logger, and joins the warnings about the losses of a leave into one line. */

import type { Logger } from "../api/api.ts";

/** The `event` or `condition` of these warnings, in the order of their texts. */
export const LOSSES: readonly unknown[] = ["left-behind", "not-handed-off", "events-unsent", "messages-unsent"];

export interface LeaveLog extends Logger {
  begin(): void;
  /** Writes the warnings since `begin`. */
  end(): void;
}

/** @param target a plain object, as `quietLogger` returns it */
export function leaveLog(target: Logger): LeaveLog {
  let held: { rank: number; fields: object; message: string }[] | undefined;
  return {
    ...target,
    warn(fields: { event?: unknown; condition?: unknown }, message) {
      const rank = LOSSES.indexOf(fields.event ?? fields.condition);
      if (held && rank >= 0) held.push({ rank, fields, message });
      else target.warn(fields, message);
    },
    begin() {
      held = [];
    },
    end() {
      const lines = held?.sort((a, b) => a.rank - b.rank) ?? [];
      held = undefined;
      // The last `condition` wins, so that an alert on `messages-unsent` also fires beside other losses.
      const fields = Object.assign({}, ...lines.map(({ fields }) => fields));
      if (lines.length > 0) target.warn(fields, lines.map(({ message }) => message).join(". "));
    },
  };
}
