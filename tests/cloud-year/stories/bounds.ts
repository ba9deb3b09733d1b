/** The bounds that several stories share. They follow from the manual's time limits and from the rate of the calls. */
import type { Bounds } from "../story.ts";
import { CLIENTS, PAGES, PAGES_PER_ROUND, ROUND } from "../traffic.ts";

/** Servers that end at the same instant. */
interface Loss {
  readonly lost: number;
  readonly of: number;
}

/** The time limit of a request and of a cache's write: seconds. */
const CALL_LIMIT = 10;
/** The time in which each page is read once: seconds. */
const LAP = (PAGES / PAGES_PER_ROUND) * ROUND;
/** With few keys, hashing gives some owners more than an even share. */
const UNEVEN = 1.25;
/** The latest hits of a client that the server of its next hit has not seen. */
const UNSEEN_HITS = 4;

/** The number of calls of one kind in this time. */
export const callsIn = (seconds: number) => seconds / ROUND;

/** The time until all are declared failed: seconds. A verdict takes 5 s from the first probe, and fewer survivors probe later. */
const verdictTime = ({ lost }: Loss) => (lost === 1 ? 12 : 15);

/** Sums a cost that would arise for all keys over the share of the keys that each loss affects. */
function total(losses: readonly Loss[], costOf: (loss: Loss) => number): number {
  return Math.ceil(losses.reduce((sum, loss) => sum + (costOf(loss) * loss.lost) / loss.of, 0));
}

/** Servers start and leave. No call is rejected, and no entry or count is lost. */
export const changingOwners: Bounds = {
  "wait for start": [0.5, "a newcomer needs only a few round trips"],
  "wait for leave": [1.5, "a leave takes up to about a second on a LAN"],
  "wait for ring.request": [1, "a request is retried while the members disagree about the owner"],
  "wait for cache.delete": [1, "a write waits for the hand-over of its key"],
  "wait for cache.fetch": [0.5, "a read waits 0.5 s for its owner"],
  "wait for limiter hit": [1, "a hit can wait a second after a change of owners"],
};

/** Processes are killed, and their machines prove it at once. No call is rejected. */
export function crashes(...losses: Loss[]): Bounds {
  return {
    ...changingOwners,
    "lost hits": [total(losses, () => UNEVEN * PAGES), "entries have no replica"],
    "miscounted hits": [total(losses, () => CLIENTS * UNSEEN_HITS), "hits that no survivor saw are lost"],
  };
}

/** Servers fall silent, and keep their keys until they are declared failed. */
export function silentLosses(...losses: Loss[]): Bounds {
  return {
    ...changingOwners,
    "rejected ring.request": [
      total(losses, (loss) => callsIn(verdictTime(loss))),
      "a silent owner may have run the handler, so the request is not retried",
    ],
    "rejected cache.delete": [
      total(losses, (loss) => callsIn(verdictTime(loss) - CALL_LIMIT)),
      "only a write that waits 10 s for the verdict is rejected",
    ],
    "wait for ring.request": [CALL_LIMIT, "a request waits for the verdict, or for its time limit"],
    "wait for cache.delete": [CALL_LIMIT, "a write waits for the next owner, or for its time limit"],
    "wait for cache.fetch": [2, "a fetch waits up to 2 s for an owner that still awaits the silent one's hand-over"],
    "lost hits": [
      total(losses, (loss) => PAGES * (1 + verdictTime(loss) / LAP)),
      "a silent owner's pages miss until the verdict, and once more at their next owner",
    ],
    "miscounted hits": [
      total(losses, (loss) => CLIENTS * UNSEEN_HITS + callsIn(verdictTime(loss))),
      "each server counts alone until the verdict, and hits that no survivor saw are lost",
    ],
    "skipped ticks": [losses.length, "the ticks that become due until the verdict collapse into one"],
    "repeated ticks": [losses.length, "the job's next owner may repeat the last tick"],
  };
}
