/**
 * Messages of the commands `health` and `debug`, which Serf does not have. The requests have no
 * body. The bodies of the answers are
 *
 *     { Live, Ready, Reasons: [ { Code, Severity, Message }, … ] }
 *     { Files: { name: text, … } }
 */
import type { Health, HealthReason } from "@hearsay/node/api/api";
import { field, type MsgpackInput } from "@hearsay/wire";
import { decoder, textMap } from "./messages.ts";

export function healthBody({ live, ready, reasons }: Health): MsgpackInput {
  const records = reasons.map(({ code, severity, message }) => ({ Code: code, Severity: severity, Message: message }));
  return { Live: live, Ready: ready, Reasons: records };
}

/** A newer agent may have further severities, which `Live` and `Ready` take into account. */
const severity: field.Field<HealthReason["severity"]> = (reader) => {
  const text = reader.textLossy();
  return text === "not-live" || text === "not-ready" ? text : "warning";
};
const reason = field.struct<HealthReason>({ code: field.lossyText, severity, message: field.lossyText });

/** Throws RefusedRequest for an invalid body. */
export const decodeHealth = decoder(
  field.struct<Health>({
    live: { read: field.bool, missing: true },
    ready: { read: field.bool, missing: true },
    reasons: field.appended(field.list(reason)),
  }),
);

export function filesBody(files: Readonly<Record<string, string>>): MsgpackInput {
  return { Files: files };
}

/** Throws RefusedRequest for an invalid body. */
export const decodeFiles = decoder(field.only("Files", textMap));
