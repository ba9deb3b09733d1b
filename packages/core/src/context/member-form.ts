/**
 * Wire form of other members' addresses. An IPv4 address has a 4-byte and a 16-byte form. memberlist ignores a claim about
 * itself that has the other form (state.go aliveNode): it would never refute an outdated claim, and members would keep its old
 * tags. So gossip uses the form that a member uses in its own pings. A joining node, in turn, takes over the form that its pool
 * holds (`own-address.ts`).
 */

import { sameAddress } from "../model/endpoint.ts";
import { aliveOf, isDeadOrLeft, type Member } from "../model/member.ts";
import { equalBytes } from "../util/bytes.ts";
import type { Shared } from "./shared.ts";

/**
 * Takes over the address form of a member's own ping. If the form has changed, the member gets the claim about it again, now in
 * a form that it can refute.
 */
export function adoptPingForm(s: Shared, member: Member, sourceAddr: Uint8Array): void {
  if (member.name === s.name || equalBytes(member.addr, sourceAddr) || !sameAddress(member.addr, sourceAddr)) return;
  const adopted = { ...member, addr: sourceAddr.slice() };
  s.members.replace(adopted);
  if (!isDeadOrLeft(adopted)) s.send(adopted.endpoint, aliveOf(adopted), false);
}
