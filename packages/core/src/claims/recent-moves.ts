/**
 * Moves of members that are new in the member list. Members that correct their addresses when they first meet cannot always reach
 * each other to reclaim their names (`reclaim.ts`), and gossip brings the claims with their two addresses in any order. Probes do not
 * settle that, because a relay on the member's own host reaches the old address. So a direct ping to the old address decides.
 */

import type { Shared } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import type { Member } from "../model/member.ts";
import { type Alive, MemberState } from "../model/messages.ts";
import { processIdIn } from "../model/process-id.ts";
import type { Checks } from "../suspicion/checks.ts";
import { emptyBytes, equalBytes } from "../util/bytes.ts";

/** For this time after a member has appeared or moved, its claims can still have its two addresses: ms. */
const recentMs = 30_000;

export class RecentMoves {
  readonly #s: Shared;
  readonly #checks: Checks;
  /** When a living member last changed its address: ms. Key: name of the member. */
  readonly #movedAt = new Map<string, number>();
  /** Sequence numbers of the pings to old addresses. Key: name of the member. */
  readonly #pings = new Map<string, number>();

  constructor(shared: Shared, checks: Checks) {
    this.#s = shared;
    this.#checks = checks;
  }

  /**
   * Whether a claim with another address fits a move, which keeps the port and raises the incarnation by two (`Swim.setAddress`).
   * The claim must name the member's process, or have its meta. A member that is starting changes its meta, too.
   */
  fits(member: Member, { incarnation, meta, port, vsn }: Alive): boolean {
    const changedAt = Math.max(member.since, this.#movedAt.get(member.name) ?? member.since);
    if (member.state !== MemberState.alive || this.#s.now - changedAt >= recentMs) return false;
    const processId = processIdIn(vsn);
    const isSameProcess = processId !== undefined && processId === processIdIn(member.vsn);
    const isSame = port === member.port && (isSameProcess || equalBytes(meta ?? emptyBytes, member.meta));
    return isSame && Math.abs(incarnation - member.incarnation) >= 2;
  }

  /** Pings the member at its known address. The timer `move` fires after the probe timeout, and calls for `endPing`. */
  ping({ name, endpoint }: Member, onAck: () => void): void {
    if (this.#pings.has(name)) return;
    const s = this.#s;
    const path = { addr: s.addr, seqNo: s.nextSeqNo(), onAck };
    this.#pings.set(name, path.seqNo);
    // Sent twice: after one lost packet, a second process would take the name.
    this.#checks.pingFrom(path, endpoint, name);
    this.#checks.pingFrom(path, endpoint, name);
    s.timers.set(TimerKind.move, name, s.now + s.config.probeTimeoutMs);
  }

  endPing(name: string): void {
    this.#checks.forgetPing(this.#pings.get(name)!);
    this.#pings.delete(name);
  }

  onMoved(name: string): void {
    this.#movedAt.set(name, this.#s.now);
  }

  onForget(name: string): void {
    this.#movedAt.delete(name);
  }
}
