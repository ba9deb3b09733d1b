/** Lets a program wait for the end of a roll-out. */

import type { CallOptions } from "@hearsay/node/api/cancellation";
import { badOption, NodeError } from "@hearsay/node/api/errors";
import { VERSION } from "@hearsay/node/api/version";
import { callOptions } from "@hearsay/node/options/call-options";
import type { RolloutApi, RolloutStatus } from "./model/rollout-api.ts";
import { followRollout } from "./progress/follow.ts";
import { type OpenStatusSource, statusSourceMethod } from "./progress/status-source.ts";

/**
 * Resolves with the status when the latest roll-out of a name has ended: its `phase` is `complete`, `stopped` or `back`. A paused or
 * halted roll-out has not ended. After a rollback, the call also waits until the members and devices are back, for at most twice
 * `applyTimeoutMs`; `returning` is above 0 if that time has run out. The call does not wait for a member or device that has
 * failed; `findings` names these. `signal` ends only the wait.
 * @throws NodeError ROLLOUT (the roll-out does not exist, or was replaced or removed), BAD_KEY_NAME, BAD_OPTION, UNSUPPORTED, LEFT, CLOSED, ABORTED
 * @example
 * const { phase, reason } = await waitForRollout(node, "settings", { signal: AbortSignal.timeout(3_600_000) });
 */
export async function waitForRollout(node: RolloutApi, name: string, options?: CallOptions): Promise<RolloutStatus> {
  if (typeof node?.rollout !== "function") throw badOption("node", "must be the result of `await createNode(…)`");
  const { signal } = callOptions("waitForRollout", options);
  const open: OpenStatusSource | undefined = Reflect.get(node, statusSourceMethod);
  if (!open)
    throw new NodeError(
      "UNSUPPORTED",
      `the node was not created by hearsay ${VERSION}; make sure that only one version is installed`,
    );
  const source = await open(name, signal);
  const first = await source.read();
  if (!first)
    throw new NodeError("ROLLOUT", `this node knows no roll-out of ${name}; await node.rollouts.start() first`);
  const last = await followRollout(first, source);
  if (last) return last;
  throw new NodeError(
    "ROLLOUT",
    `the roll-out of ${name} ${first.version} was replaced or removed; node.rollouts.status() has the latest one`,
  );
}
