/** The result of an operation on the encryption keys, in the form that the API, the bridges and the RPC client share. */

/**
 * Result of a key operation in the whole pool. The operation also resolves if members report an error or do not answer: check `ok`
 * before the next step.
 */
export interface KeyResult {
  /** Whether every member that was alive at the start has carried out the operation. */
  readonly ok: boolean;
  /** Empty if `ok`; otherwise Serf's message, such as `1/3 nodes reported failure` or `2/3 nodes reported success`. */
  readonly error: string;
  /** Number of members alive at the start, this node included. */
  readonly nodes: number;
  /** Number of members that answered. */
  readonly responses: number;
  /** Number of answers that report a failure or cannot be read. */
  readonly errors: number;
  /** Texts from the answers by member: reasons of failures, and remarks such as that a list was cut. */
  readonly messages: Readonly<Record<string, string>>;
  /** Members that were alive and have not answered, in name order. */
  readonly silent: readonly string[];
  /** Members that had the status `failed` at the start, and so have missed the operation, in name order. They do not affect `ok`. Absent if there are none. */
  readonly failed?: readonly string[];
  /** `list` only: number of members that have each key, by the key in base64. */
  readonly keys: Readonly<Record<string, number>>;
  /** `list` only: number of members that encrypt with each key, by the key in base64. */
  readonly primaryKeys: Readonly<Record<string, number>>;
  /** `list` and `remove` only, in a pool with gateways: the devices that use the listed keys, or the removed key. */
  readonly devices?: DeviceKeyCount;
  /**
   * With the scope `"all"`: the result of each zone, this node's zone first. The fields above then have the sums, members of other zones are
   * called `name.zone`, and at most 100 of each zone are named.
   */
  readonly zones?: readonly KeyResultOfZone[];
}

/**
 * Result of a key operation in one zone. If the zone has not carried it out, all counts are 0, and `error` is the reason, such as `no answer`
 * or `not begun`.
 */
export interface KeyResultOfZone extends Omit<KeyResult, "zones"> {
  /** The zone's name. */
  readonly zone: string;
}

/** The encryption keys with which devices last checked in. */
export interface DeviceKeyCount {
  /** Number of devices that last used each key, by the key in base64. Keys without devices are absent. */
  readonly keys: Readonly<Record<string, number>>;
  /** Reasons why devices may be missing from the count, such as a gateway that has just started. Empty if the count is complete. */
  readonly incomplete: readonly string[];
}

/** The warning for the result of `remove`. Undefined if the removal has locked no device out. */
export function lockOutWarning({ devices, errors, responses }: KeyResult): string | undefined {
  if (devices === undefined || errors === responses) return undefined;
  const count = Object.values(devices.keys).reduce((sum, some) => sum + some, 0);
  const [reason] = devices.incomplete;
  if (count === 0 && reason === undefined) return undefined;
  const counted = `${count} ${count === 1 ? "device" : "devices"} last used the removed key`;
  const doubt = reason === undefined ? "" : `, but the count is incomplete: ${reason}`;
  return `${counted}${doubt}. Devices that have no other valid key are locked out until this key is reinstalled`;
}
