/**
 * Compares this node's wall clock with the clocks of some members before an operator's write. Members refuse a shared key whose stamp is
 * far ahead of their clocks, and a stamp that is far behind loses against the key that it should replace.
 */

import { stateDefaults } from "@hearsay/features/state/protocol/config/config";
import { capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import { NodeError } from "@hearsay/node/api/errors";
import type { NodePort } from "@hearsay/node/port/node-port";

/** Name of the query. Only members with the tag `hs` get it, and their programs do not. The answer is ms since 1970, in decimal. */
export const clockQuery = "_hearsay_clock";
const MOST_ASKED = 5;
const TIMEOUT_MS = 2000;

/**
 * Silent members are no reason to refuse: an operator must be able to stop a roll-out during a partition.
 * @throws NodeError ROLLOUT if most answers differ from this clock by more than members accept
 */
export async function requireRightClock(port: NodePort, self: string, signal: AbortSignal | undefined): Promise<void> {
  if (port.scheduler.time.isCommon) return;
  const able = port
    .members()
    .filter((one) => one.status === "alive" && one.name !== self && capabilitiesOf(one.reservedTags) !== "");
  const step = Math.ceil(able.length / MOST_ASKED);
  // Long names would exceed the size limit of a query.
  const filterNodes = able
    .filter(({ name }, index) => index % step === 0 && name.length <= 128)
    .map(({ name }) => name);
  if (filterNodes.length === 0) return;
  const request = { name: clockQuery, payload: null, filterNodes, timeoutMs: TIMEOUT_MS, endEarly: true };
  const wrong: (readonly [member: string, aheadMs: number])[] = [];
  let right = 0;
  try {
    for await (const { from, payload } of port.query(() => request, signal)) {
      const aheadMs = port.date().getTime() - Number(Buffer.from(payload).toString());
      if (Math.abs(aheadMs) > stateDefaults.maxDriftMs) wrong.push([from, aheadMs]);
      else if (2 * ++right >= filterNodes.length) return;
    }
  } catch (error) {
    // A node that cannot send queries can still command.
    if (signal?.aborted) throw error;
  }
  if (wrong.length <= right) return;
  const [member, aheadMs] = wrong[0]!;
  const difference = `${Math.round(Math.abs(aheadMs) / 60_000)} minutes ${aheadMs > 0 ? "ahead of" : "behind"}`;
  const problem = `the clock on ${self} is ${difference} the clock on ${member}, so the pool would not accept the change`;
  throw new NodeError("ROLLOUT", `${problem}; synchronize the clocks (NTP), or use another member`);
}
