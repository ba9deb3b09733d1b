/**
 * Advertised address of this node: its wire form, its changes, and conflicts with members that advertise the same address.
 *
 * An IPv4 address has a 4-byte and a 16-byte form, and memberlist compares them byte for byte (state.go aliveNode). A member
 * that knows this node by the other form ignores all later alive messages. So this node takes over the form that its pool
 * holds. If members disagree, it reclaims its name from those with the other form, as after a move (`reclaim.ts`).
 */

import { refute } from "../claims/refutations.ts";
import type { Shared } from "../context/shared.ts";
import { addressText, type Endpoint, sameAddress } from "../model/endpoint.ts";
import { type Member, viewOf } from "../model/member.ts";
import { MemberState, type PushPullNode } from "../model/messages.ts";
import { equalBytes } from "../util/bytes.ts";
import { RateLimiter } from "../util/rate-limiter.ts";
import type { OldAddress, Reclaimer } from "./reclaim.ts";

/** Time for gossip to spread a new form or address, before members with the old one are corrected: ms. */
const correctionDelayMs = 5000;
/** Shortest time between two reports of the same clash: ms. */
const clashReportMs = 60_000;

export class OwnAddress {
  readonly #s: Shared;
  readonly #reclaimer: Reclaimer;
  /** When the pool was first seen to hold the present form: ms. */
  #heldSince: number | undefined;
  /** Key: name of the member with this node's address. */
  readonly #clashes = new RateLimiter(clashReportMs);

  constructor(shared: Shared, reclaimer: Reclaimer) {
    this.#s = shared;
    this.#reclaimer = reclaimer;
  }

  /** Handles the entry about this node in a peer's push/pull list. */
  onOwnEntry({ addr, port, incarnation, state }: PushPullNode, from: Endpoint): void {
    const s = this.#s;
    // A name that has left may come back with any address in any form.
    if (!addr || state === MemberState.left || s.leaving) return;
    if (!this.#isOwn(addr, port)) {
      // For alive entries, `Claims` does this.
      if (state !== MemberState.alive) this.#reclaimer.onStaleAddress(addr, port, incarnation, from);
    } else if (equalBytes(addr, s.addr)) this.#heldSince ??= s.now;
    else if (this.#heldSince === undefined) {
      this.#heldSince = s.now;
      s.addr = addr.slice();
      s.members.replace({ ...s.self, addr: s.addr });
      refute(s, Math.max(incarnation, s.incarnation));
    } else if (s.now - this.#heldSince > correctionDelayMs) {
      this.#reclaimer.onStaleAddress(addr, s.options.port, incarnation, from);
    }
  }

  /** Changes the address without gossiping it. Returns the old one, or undefined if both are the same. */
  change(addr: Uint8Array): OldAddress | undefined {
    const s = this.#s;
    if (sameAddress(addr, s.addr)) return undefined;
    const old = { addr: s.addr, endpoint: s.endpoint };
    s.addr = addr.slice();
    s.endpoint = { address: addressText(addr), port: s.options.port };
    this.#heldSince = s.now;
    return old;
  }

  /** Reports another living member that advertises this node's address: packets for it arrive here. */
  onClash(member: Member): void {
    const s = this.#s;
    if (this.#clashes.take(member.name, s.now) === 0) return;
    s.events.push({ type: "address-clash", member: viewOf(member) });
  }

  /** Port 0 comes from old peers, and stands for the default port. */
  #isOwn(addr: Uint8Array, port: number): boolean {
    const s = this.#s;
    return (port === s.options.port || port === 0) && sameAddress(addr, s.addr);
  }
}
