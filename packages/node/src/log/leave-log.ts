/** The one warning about the losses of a leave: its advice, and a logger that joins its parts into one line. */

import type { ZoneScope } from "@hearsay/mesh/model/extension";
import type { Logger } from "../api/api.ts";

/** The `event` or `condition` of these warnings, in the order of their texts. */
export const LOSSES: readonly unknown[] = ["left-behind", "not-handed-off", "events-unsent", "messages-unsent"];

/** Most members that the advice names. */
const MAX_NAMES = 3;

/** @param wasCut whether the deadline has ended a phase before Serf's leave */
export function leaveAdvice({ serf, silences, now }: ZoneScope, wasCut: boolean): string {
  const silent = [...silences.names()].filter((name) => silences.isSilent(name, now)).slice(0, MAX_NAMES);
  const check =
    silent.length > 0
      ? `find out why ${silent.map((name) => JSON.stringify(name)).join(", ")} did not respond`
      : "keep the other members running and reachable during a deploy";
  const { announceAt } = serf.leaveLimit;
  if (!Number.isFinite(announceAt)) return `${check}, or pass timeoutMs to leave() to wait longer`;
  return wasCut || now >= announceAt ? `the leave timed out: raise timeoutMs in leave() or run(), or ${check}` : check;
}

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
