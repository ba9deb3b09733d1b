/** The body of the answer to a key command, which is sent even if the command failed. */
import type { KeyResult } from "@hearsay/mesh/model/key-result";
import { field, type MsgpackInput } from "@hearsay/wire";
import { decoder, textMap } from "./messages.ts";

/** The body when no member was asked. */
export const NO_KEY_BODY: MsgpackInput = { Messages: {}, Keys: null, NumNodes: 0, NumErr: 0, NumResp: 0 };

/**
 * Adds fields that Serf does not have and its clients ignore: `PrimaryKeys`, the number of members that encrypt with each
 * key, only for `list-keys`; `Silent`, the names of members that have not answered, if there are any; and `Zones`, the result of each zone, only
 * for the commands of all zones. `Failed` and `Devices` are the same fields of `KeyResult`.
 */
export function keyBody(result: KeyResult, list: boolean): { readonly [field: string]: MsgpackInput } {
  return {
    Messages: result.messages,
    Keys: list ? result.keys : null,
    NumNodes: result.nodes,
    NumErr: result.errors,
    NumResp: result.responses,
    ...(list ? { PrimaryKeys: result.primaryKeys } : {}),
    ...(result.silent.length > 0 ? { Silent: result.silent } : {}),
    ...(result.failed ? { Failed: result.failed } : {}),
    ...(result.devices ? { Devices: { Keys: result.devices.keys, Incomplete: result.devices.incomplete } } : {}),
    ...(result.zones
      ? { Zones: result.zones.map((zone) => ({ ...keyBody(zone, list), Name: zone.zone, Error: zone.error })) }
      : {}),
  };
}

const counts = field.map(field.lossyText, field.i32);
/** The fields of the whole result, and of each zone. Only a zone has a name and an error. */
const resultFields = {
  messages: textMap,
  keys: counts,
  nodes: { name: "NumNodes", read: field.i32 },
  errors: { name: "NumErr", read: field.i32 },
  responses: { name: "NumResp", read: field.i32 },
  primaryKeys: counts,
  silent: field.list(field.lossyText),
  name: field.lossyText,
  error: field.lossyText,
  devices: field.nullable(field.struct({ keys: counts, incomplete: field.list(field.lossyText) })),
  failed: field.list(field.lossyText),
};
const zoneResult = field.struct(resultFields);
const decodeBody = decoder(field.struct({ ...resultFields, zones: field.appended(field.list(zoneResult)) }));

/** Serf agents do not report `primaryKeys`, `silent` or `failed`. Throws RefusedRequest. */
export function decodeKeyBody(bytes: Uint8Array, error: string): KeyResult {
  const body = decodeBody(bytes);
  const zones = body.zones.map((zone) => ({ ...keyResult(zone, zone.error), zone: zone.name }));
  return { ...keyResult(body, error), ...(zones.length > 0 ? { zones } : {}) };
}

function keyResult(body: ReturnType<typeof zoneResult>, error: string): KeyResult {
  const { messages, keys, primaryKeys, silent, nodes, errors, responses, failed, devices } = body;
  return {
    ok: error === "",
    error,
    messages,
    keys,
    primaryKeys,
    silent,
    nodes,
    errors,
    responses,
    ...(failed.length > 0 && { failed }),
    ...(devices && { devices }),
  };
}
