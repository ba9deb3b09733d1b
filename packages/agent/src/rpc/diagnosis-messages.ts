/**
 * Messages of the commands `health` and `debug`, which Serf and older versions of Hearsay do not have. The requests have no
 * body. The bodies of the answers are
 *
 *     { Live, Ready, Reasons: [ { Code, Severity, Message }, … ] }
 *     { Files: { name: text, … } }
 */
import type { Health, HealthReason } from "@hearsay/node/api/api";
import type { MsgpackInput } from "@hearsay/wire";
import { decodeStruct, readTextMap } from "./messages.ts";

export function healthBody({ live, ready, reasons }: Health): MsgpackInput {
  const records = reasons.map(({ code, severity, message }) => ({ Code: code, Severity: severity, Message: message }));
  return { Live: live, Ready: ready, Reasons: records };
}

/** Throws RefusedRequest for an invalid body. */
export function decodeHealth(bytes: Uint8Array): Health {
  let live = true;
  let ready = true;
  const reasons: HealthReason[] = [];
  decodeStruct(bytes, ["Live", "Ready", "Reasons"], (field, reader) => {
    if (field === 0) live = reader.bool();
    else if (field === 1) ready = reader.bool();
    else {
      const count = reader.array();
      for (let i = 0; i < count && reader.ok; i++) {
        const texts = ["", "", ""];
        reader.struct(["Code", "Severity", "Message"], (part) => {
          texts[part] = reader.textLossy();
        });
        const [code = "", severity, message = ""] = texts;
        // A newer agent may have further severities, which `Live` and `Ready` take into account.
        const isKnown = severity === "not-live" || severity === "not-ready";
        reasons.push({ code, severity: isKnown ? severity : "warning", message });
      }
    }
  });
  return { live, ready, reasons };
}

export function filesBody(files: Readonly<Record<string, string>>): MsgpackInput {
  return { Files: files };
}

/** Throws RefusedRequest for an invalid body. */
export function decodeFiles(bytes: Uint8Array): Readonly<Record<string, string>> {
  let files: Readonly<Record<string, string>> = {};
  decodeStruct(bytes, ["Files"], (_field, reader) => {
    files = readTextMap(reader);
  });
  return files;
}
