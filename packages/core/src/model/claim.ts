/** Claim: an alive, suspect or dead message about a member. These types describe its origin and its effect. */
import { type Endpoint, sameAddress } from "./endpoint.ts";
import type { Member } from "./member.ts";
import type { Alive, Dead } from "./messages.ts";
import { versionBytes } from "./process-id.ts";

/** The way by which a claim has reached this node. `from` is the source of the packet or stream. */
export type ClaimOrigin =
  /** A message in a peer's packet. */
  | { readonly kind: "gossip"; readonly from: Endpoint }
  /** An entry of a peer's member list. `isNews` is false if the other members have the claim already. */
  | { readonly kind: "list"; readonly from: Endpoint; readonly isNews: boolean }
  /** The new address of a member that is known to have given up its old address (`moves.ts`). */
  | { readonly kind: "move"; readonly from: Endpoint | undefined; readonly isNews: boolean }
  /** An observation of this node, or a claim that this node has verified. `hostAccepts`: see `Silence.accepts`. */
  | { readonly kind: "local"; readonly from?: undefined; readonly hostAccepts?: boolean | undefined };

export const localOrigin: ClaimOrigin = { kind: "local" };

/** Effect of a claim. */
export type ClaimOutcome = "ignored" | "accepted" | "joined" | "conflict" | "refuted";

/** An alive message with a usable address and port. Its bytes are borrowed from the packet. */
export type ValidAlive = Alive & { readonly addr: Uint8Array };

/** The fields of a suspect or dead message. `from` names the accuser. A dead message from the member itself is its leave. */
export type Accusation = Omit<Dead, "type">;

/** Whether the claim names the address and port at which the member is listed. */
export function isSamePlace(member: Member, { addr, port }: Pick<Alive, "addr" | "port">): boolean {
  return member.port === port && addr !== null && sameAddress(member.addr, addr);
}

/** The version bytes of a claim; undefined if they are missing or incomplete. */
export function versionsOf({ vsn }: Alive): Uint8Array | undefined {
  return vsn && vsn.length >= versionBytes ? vsn : undefined;
}

/** The version bytes of a member that has announced none. */
export const noVersions = new Uint8Array(versionBytes);
