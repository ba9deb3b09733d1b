/**
 * The few members that judge a single crash in a large pool: those before the reported member on the ring, which include its watchers.
 * Reports spread only among these judges. Each judge sends the evidence, and later the dead message, straight to its share of the pool.
 *
 * A member that is no judge in its own view forwards a report to the whole pool. All members then judge.
 */
import { angleOf, Ring, type RingShape } from "@hearsay/mesh/peers/ring";
import { watchRing } from "./watched-members.ts";

export const judgeCount = 8;
const shape: RingShape = { ...watchRing, count: judgeCount, sides: -1 };

export interface Jury {
  readonly subject: string;
  /** The judges besides this node. */
  readonly others: readonly string[];
  /** The members that this node informs. */
  readonly share: readonly string[];
}

/**
 * Undefined if this node is no judge of the subject.
 * @param living names of the other members that take reports
 */
export function juryOf(
  subject: string,
  self: string,
  living: readonly string[],
  zoneOf: (name: string) => string | undefined,
): Jury | undefined {
  const ring = new Ring(subject, shape, zoneOf, () => [self, ...living]);
  ring.rebuild(subject);
  const judges = ring.nearest;
  const seat = judges.indexOf(self);
  if (seat < 0) return undefined;
  const isInShare = (name: string) => angleOf(name) % judges.length === seat;
  return {
    subject,
    others: judges.filter((name) => name !== self),
    share: living.filter((name) => name !== subject && !judges.includes(name) && isInShare(name)),
  };
}
