/** Adds up the gateways' counts of devices by encryption key. Any member can run a key operation, so this is not part of a gateway. */

import type { DeviceKeyCount } from "@hearsay/mesh/model/key-result";
import { Capability, capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import type { KeyOperationResult, SerfMember } from "@hearsay/serf";

/** Periods after which a gateway knows its devices. The second period is for a late or failed check-in. */
const learningPeriods = 2;

/** Undefined if the pool has no gateway. */
export function countDevices(
  { usage, silent }: KeyOperationResult,
  members: readonly SerfMember[],
): DeviceKeyCount | undefined {
  const gateways = members.filter(
    ({ name, tags }) => usage?.has(name) || capabilitiesOf(tags).includes(Capability.devices),
  );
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
  if (periodMs === 0 && incomplete.length === 0) incomplete.push("no device has checked in with a live gateway");
  return { keys, incomplete: incomplete.sort() };
}
