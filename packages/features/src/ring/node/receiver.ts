/**
 * The wait of a ring's last owners for a member that can receive their state. That member's mark may still be under way, or the
 * member is an overdue newcomer, which enters the ring again when it learns of their exit.
 */

import { pause } from "@hearsay/node/time/pause";
import { FEW_MEMBERS } from "../protocol/contract.ts";
import { markOf } from "../protocol/drain-tag.ts";
import { JOINING_MS } from "../protocol/limits.ts";
import type { Answer } from "../protocol/messages.ts";
import type { KeyHandOver } from "./hand-over.ts";
import type { HandOverHost } from "./hand-over-contract.ts";

/** Interval at which the ring is checked: ms. The questions to a member back off exponentially from it. */
const POLL_MS = 20;

/** Resolves when the ring has a member, no member is about to enter it, or no time is left. */
export async function awaitReceiver(host: HandOverHost, handOver: KeyHandOver, leftMs: () => number): Promise<void> {
  const { node, living, stop, ended } = host;
  const { time } = node.scheduler;
  const { ring } = handOver;

  function isOver(): boolean {
    ring.refresh();
    return ring.names.length > 0 || leftMs() < 1 || ended.aborted;
  }

  async function waitWhile(condition: () => boolean): Promise<void> {
    while (!isOver() && condition()) await pause(time, POLL_MS, ended);
  }

  /** @param exitedAs the incarnation that has announced this node's exit */
  function promisesOwner({ holders, standing, incarnation }: Answer, exitedAs: number): boolean {
    if (holders.some(([name]) => !markOf(node.member(name)?.reservedTags ?? {}, ring.id))) return true;
    if (!standing) return false;
    return incarnation < exitedAs || (standing.state !== "out" && standing.state !== "releasing");
  }

  async function awaitEntry(member: string): Promise<void> {
    for (let waitMs = POLL_MS; !isOver(); waitMs *= 2) {
      const { incarnation } = node.member(host.name)!;
      const isInVain = () => isOver() || stop.isSilent(member);
      host.announceTo(member);
      const answer = await stop.unless(isInVain, handOver.ask(member, leftMs()));
      if (!answer || !promisesOwner(answer, incarnation)) return;
      const retryAt = time.now() + waitMs;
      await waitWhile(() => time.now() < retryAt);
    }
  }

  // A member that has started together with this node may be known only to members that cannot be asked.
  const mayLackMember = () => time.now() < handOver.openedAt + JOINING_MS && handOver.audience.length < living.size - 1;
  await waitWhile(mayLackMember);
  if (isOver()) return;
  const marked = living.members().filter(({ reservedTags }) => markOf(reservedTags, ring.id));
  const members = new Set([...marked.slice(-FEW_MEMBERS).map(({ name }) => name), ...handOver.audience]);
  members.delete(host.name);
  await Promise.all(Array.from(members, awaitEntry));
}
