/** The members that can take over the replicated data of a node that stops, and what the node knows about the way to them. */
import type { ZoneScope } from "../model/extension.ts";
import type { CapablePeer } from "../peers/capable-peers.ts";

/** Time limit of a trial connection: ms. */
const dialTimeoutMs = 5000;

export interface Heirs {
  /** Capable members that are alive and not about to leave, the preferred ones first. */
  living(): readonly CapablePeer[];
  /** Whether `living` is likely to have a member soon. */
  areExpected(): boolean;
  /** See `expectedRoundTripMs`. */
  roundTripMs(name: string): number | undefined;
  /** See `dial`. */
  dial(name: string, onResult: (isRunning: boolean) => void): void;
}

/** The time in which a member should answer: ms. Undefined before the first ack of any member. */
export function expectedRoundTripMs({ serf: { swim } }: ZoneScope, name: string): number | undefined {
  const { recentRoundTripMs } = swim;
  return recentRoundTripMs === undefined ? undefined : Math.max(recentRoundTripMs, swim.roundTripMs(name));
}

/**
 * Asks a member's host whether the process runs, by a connection without a message. The host also accepts it for a busy process,
 * and refuses it for one that has ended. `onResult` is not called if the host is silent.
 */
export function dial(scope: ZoneScope, name: string, onResult: (isRunning: boolean) => void): void {
  scope.open({
    to: scope.serf.member(name)!.endpoint,
    timeoutMs: dialTimeoutMs,
    payload: () => void onResult(true),
    onEnd: (_reply, _now, failure) => {
      if (failure === "refused") onResult(false);
    },
  });
}
