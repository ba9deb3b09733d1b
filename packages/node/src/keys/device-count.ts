/**
 * Adds up the gateways' counts of devices by encryption key, and decides whether devices need a key. Any member can run a key operation, so
 * this is not part of a gateway.
 */

import type { DeviceKeyCount, KeyResult } from "@hearsay/mesh/model/key-result";
import { Capability, capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import { type KeyOperationResult, type SerfMember, toBase64 } from "@hearsay/serf";
import { NodeError } from "../api/errors.ts";

/** Periods after which a gateway knows its devices. The second period is for a late or failed check-in. */
const learningPeriods = 2;
/** The only reason for an incomplete count that is no sign of a device. Other zones report it in these words, too. */
const NO_DEVICES = "no device has checked in with a live gateway";

export function isGateway({ tags }: SerfMember): boolean {
  return capabilitiesOf(tags).includes(Capability.devices);
}

/** Undefined if the pool has no gateway. */
export function countDevices(
  { usage, silent }: KeyOperationResult,
  members: readonly SerfMember[],
): DeviceKeyCount | undefined {
  const gateways = members.filter((member) => usage?.has(member.name) || isGateway(member));
  if (gateways.length === 0) return undefined;
  const keys: Record<string, number> = {};
  let periodMs = 0;
  for (const counted of usage?.values() ?? []) {
    for (const [key, count] of Object.entries(counted.keys)) keys[key] = (keys[key] ?? 0) + count;
    periodMs = Math.max(periodMs, counted.longestPeriodMs);
  }
  const incomplete = gateways.flatMap(({ name, status }) => {
    const counted = usage?.get(name);
    if (counted) {
      const seconds = Math.ceil((learningPeriods * periodMs - counted.countedMs) / 1000);
      return seconds > 0 ? [`gateway ${name} needs another ${seconds} s to discover its devices`] : [];
    }
    if (silent.includes(name)) return [`gateway ${name} did not respond`];
    // The other gateways learn the devices of a gateway that has gone.
    if (status === "failed" || status === "left") return [];
    return [`gateway ${name} did not report a device count (too many keys)`];
  });
  if (periodMs === 0 && incomplete.length === 0) incomplete.push(usage ? NO_DEVICES : "no gateway is alive");
  return { keys, incomplete: incomplete.sort() };
}

type ListedKeys = Pick<KeyResult, "error" | "keys" | "messages"> & { readonly devices?: DeviceKeyCount | null };

/** Why devices may need the key, by the result of `list` in one zone. Undefined if they do not. */
export function needOfDevices({ error, keys, messages, devices }: ListedKeys, key: Uint8Array): string | undefined {
  const name = toBase64(key);
  const isListComplete = error === "" && Object.keys(messages).length === 0;
  if (!devices || (isListComplete && keys[name] === undefined)) return undefined;
  const count = devices.keys[name] ?? 0;
  if (count > 0) return `${count} ${count === 1 ? "device" : "devices"} last checked in with this key`;
  const doubt = devices.incomplete.find((reason) => reason !== NO_DEVICES);
  return doubt && `devices may still use this key (${doubt})`;
}

/** The refusal of a removal. */
export function keyInUse(need: string): NodeError {
  const remedy = "remove the key once nothing needs it, or force the removal and accept the lock-out";
  return new NodeError("KEY_IN_USE", `no key was removed: ${need}; ${remedy}`);
}
