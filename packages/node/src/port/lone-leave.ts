/** A node that leaves without any living peer first tries its seeds, so that its replicated data gets a receiver. */

import type { MeshEvent } from "@hearsay/mesh/model/types";
import type { Engine } from "../engine/engine.ts";
import { pause } from "../time/pause.ts";
import type { TimeSource } from "../time/scheduler.ts";
import type { PoolMachine } from "./serf-machine.ts";

/** Longest wait for the seeds: ms. */
const LONGEST_MS = 2000;
/** The wait for a member after a seed has answered, beyond the duration of that join: ms. Members that were declared dead must refute. */
const LISTING_MS = 500;
const POLL_MS = 5;

/**
 * Resolves when another member is alive, when no seed has answered, or after half of the time until the leave's deadline.
 * Undefined if the node has a peer, or no seed.
 * @param signal fires when the node closes
 */
export function seekHeir(
  machine: PoolMachine,
  engine: Engine<MeshEvent>,
  time: TimeSource,
  signal: AbortSignal,
): Promise<void> | undefined {
  const tried = machine.swim.aliveCount <= 1 && !engine.isEnding ? engine.finder.trySeeds() : undefined;
  if (tried === undefined) return undefined;
  const startedAt = time.now();
  let endsAt = startedAt + LONGEST_MS;
  const onTried = (hasAnswer: boolean) => {
    const now = time.now();
    endsAt = Math.min(endsAt, hasAnswer ? now + LISTING_MS + (now - startedAt) : now);
  };
  // The join rejects if the leave goes on without it.
  tried.then(onTried, () => onTried(false));
  const isLate = () => time.now() >= Math.min(endsAt, (startedAt + machine.serf.leaveLimit.announceAt) / 2);
  const wait = async () => {
    while (machine.swim.aliveCount <= 1 && !signal.aborted && !isLate()) await pause(time, POLL_MS, signal);
  };
  return wait();
}
