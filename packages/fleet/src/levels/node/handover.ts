/** Hands over a leaving node's data of several zones to a member that stays. */

import type { WideScope } from "@hearsay/mesh/peers/scope-names";
import type { Logger } from "@hearsay/node/api/api";
import { STALLED_MS } from "@hearsay/node/port/stop";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { Levels } from "../protocol/levels.ts";

/** Time between two checks: ms. */
export const CHECK_MS = 50;

interface HandOverContext {
  readonly time: TimeSource;
  readonly logger: Logger | undefined;
  readonly commands: { readonly closed: boolean };
  hasDeadline(): boolean;
  /** Whether the deadline of the leave allows no further check. */
  isLate(): boolean;
  /** Called after each call of `Levels`, which can change its deadline. */
  onCalled(): void;
  /** Called if members stay, but none has confirmed the data. */
  onTimeout(): void;
}

export async function handOver(levels: Levels, scope: WideScope, context: HandOverContext): Promise<void> {
  const { time, logger, commands, onCalled } = context;
  const handover = () => levels.scope(scope)?.handover;
  let progressAt = time.now();
  handover()?.begin(time.now());
  for (;;) {
    onCalled();
    const outcome = handover()?.outcome(time.now()) ?? "done";
    progressAt = Math.max(progressAt, handover()?.progressAt(time.now()) ?? progressAt);
    const usesDeadline = context.hasDeadline() && handover()?.isPending;
    const isStalled = !usesDeadline && time.now() >= progressAt + STALLED_MS;
    const isOver = outcome !== "running" || isStalled || context.isLate();
    if (isOver) {
      levels.refuseData();
      handover()?.end();
    }
    if (outcome === "done" || commands.closed) return;
    if (isOver && outcome !== "lost") context.onTimeout();
    if (isOver) break;
    await nextCheck(time);
  }
  const text =
    "this node left the pool, and its cross-zone shared keys and counters may be lost unless they are in its state file: no other member confirmed receiving them";
  logger?.warn({ event: "not-handed-off" }, text);
}

/** Its timer keeps the process alive. */
export function nextCheck(time: TimeSource): Promise<void> {
  return new Promise((resolve) => void time.setTimer(resolve, CHECK_MS, true));
}
