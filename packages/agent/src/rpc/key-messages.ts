/** The body of the answer to a key command, which is sent even if the command failed. */
import type { KeyResult, KeyResultOfZone } from "@hearsay/mesh/key-result";
import type { MsgpackInput, Reader } from "@hearsay/wire";
import { decodeStruct } from "./messages.ts";

const INT32 = 0x7fff_ffff;

/** The body when no member was asked. */
export const NO_KEY_BODY: MsgpackInput = { Messages: {}, Keys: null, NumNodes: 0, NumErr: 0, NumResp: 0 };

/**
 * Adds fields that Serf does not have and its clients ignore: `PrimaryKeys`, the number of members that encrypt with each
 * key, only for `list-keys`; `Silent`, the names of members that have not answered, if there are any; and `Zones`, the result of each zone, only
 * for the commands of all zones.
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
    ...(result.zones
      ? { Zones: result.zones.map((zone) => ({ ...keyBody(zone, list), Name: zone.zone, Error: zone.error })) }
      : {}),
  };
}

const ZONE_FIELDS = [
  ...(["Messages", "Keys", "NumNodes", "NumErr", "NumResp", "PrimaryKeys", "Silent"] as const),
  ...(["Name", "Error"] as const),
] as const;
const FIELDS = [...ZONE_FIELDS, "Zones"] as const;

/** Serf agents report neither `primaryKeys` nor `silent`. Throws RefusedRequest. */
export function decodeKeyBody(bytes: Uint8Array, error: string): KeyResult {
  const body = new BodyReader();
  const zones: KeyResultOfZone[] = [];
  decodeStruct(bytes, FIELDS, (field, reader) => {
    if (field < ZONE_FIELDS.length) body.read(field, reader);
    else {
      const count = reader.array();
      for (let i = 0; i < count && reader.ok; i++) {
        const zone = new BodyReader();
        reader.struct(ZONE_FIELDS, (of) => zone.read(of, reader));
        zones.push({ ...zone.body(zone.error), zone: zone.name });
      }
    }
  });
  return { ...body.body(error), ...(zones.length > 0 ? { zones } : {}) };
}

/** Collects the fields of the whole result, or of one zone. */
class BodyReader {
  name = "";
  error = "";
  #messages: Record<string, string> = {};
  #keys: Record<string, number> = {};
  #primaryKeys: Record<string, number> = {};
  #silent: readonly string[] = [];
  readonly #counts: [number, number, number] = [0, 0, 0];

  /** @param field its index in `ZONE_FIELDS` */
  read(field: number, reader: Reader): void {
    const count = () => reader.int(-INT32 - 1, INT32);
    if (field === 0) this.#messages = readMap(reader, () => reader.textLossy());
    else if (field === 1) this.#keys = readMap(reader, count);
    else if (field === 5) this.#primaryKeys = readMap(reader, count);
    else if (field === 6) this.#silent = readTexts(reader);
    else if (field === 7) this.name = reader.textLossy();
    else if (field === 8) this.error = reader.textLossy();
    else this.#counts[field - 2] = count();
  }

  body(error: string): KeyResult {
    const [nodes, errors, responses] = this.#counts;
    const [messages, keys, primaryKeys, silent] = [this.#messages, this.#keys, this.#primaryKeys, this.#silent];
    return { ok: error === "", error, messages, keys, primaryKeys, silent, nodes, errors, responses };
  }
}

function readTexts(reader: Reader): string[] {
  const texts: string[] = [];
  const count = reader.array();
  for (let i = 0; i < count && reader.ok; i++) texts.push(reader.textLossy());
  return texts;
}

function readMap<T>(reader: Reader, readValue: () => T): Record<string, T> {
  const pairs: (readonly [string, T])[] = [];
  const count = reader.map();
  for (let i = 0; i < count && reader.ok; i++) pairs.push([reader.textLossy(), readValue()]);
  return Object.fromEntries(pairs);
}
