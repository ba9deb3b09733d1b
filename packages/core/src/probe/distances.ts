/** The distance to each member, as its quickest round trip. Slower acks show a busy process or a full queue. */

import type { Endpoint } from "../model/endpoint.ts";
import type { Member } from "../model/member.ts";

type MemberAddress = Pick<Member, "name" | "endpoint">;

/** The share of `recentMs` that remains after a quicker ack. */
const decay = 0.75;
/** A slower ack shows a pause, and no distance: ms. */
const longestMs = 2000;

export class Distances {
  /** The slowest of the latest round trips to any member, for waits that must also suit a link that has become slower. */
  recentMs: number | undefined;
  /** Key: name of the member. */
  readonly #quickest = new Map<string, { readonly endpoint: Endpoint; readonly ms: number }>();

  /** Undefined before the first measurement at the member's present address. */
  ms({ name, endpoint }: MemberAddress): number | undefined {
    const known = this.#quickest.get(name);
    return known?.endpoint.address === endpoint.address ? known.ms : undefined;
  }

  add(member: MemberAddress, ms: number): void {
    if (ms < (this.ms(member) ?? Infinity)) this.#quickest.set(member.name, { endpoint: member.endpoint, ms });
  }

  /** Takes any ack of a member, also one after the end of its probe. */
  addRecent(ms: number): void {
    this.recentMs = Math.max(decay * (this.recentMs ?? 0), Math.min(ms, longestMs));
  }

  forget(name: string): void {
    this.#quickest.delete(name);
  }

  forgetAll(): void {
    this.#quickest.clear();
  }
}
