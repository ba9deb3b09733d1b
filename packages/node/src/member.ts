/** Converts a member of the protocol machine to the public `Member`. */

import type { StatePort } from "@hearsay/features/state/node/state-port";
import { Capability, capabilitiesOf, capabilityTag } from "@hearsay/mesh/capabilities";
import { identityTag } from "@hearsay/mesh/key-tag";
import type { SerfMember } from "@hearsay/serf";
import type { Member } from "./api.ts";
import type { WallClock } from "./wall-clock.ts";

/**
 * Without `phi`: see `withPhi`.
 * @param traits what Serf's member does not say
 */
export function memberFor(
  member: SerfMember,
  clock: WallClock,
  traits: Pick<Member, "stopping" | "damped" | "cause" | "proven"> = {},
): Member {
  const { vsn } = member;
  return {
    ...traits,
    name: member.name,
    address: member.endpoint.address,
    port: member.port,
    ...dividedTags(member.tags),
    capabilities: capabilitiesOf(member.tags),
    status: member.status,
    state: member.state,
    incarnation: member.incarnation,
    since: clock.date(member.since),
    protocolMin: vsn[0]!,
    protocolMax: vsn[1]!,
    protocolCur: vsn[2]!,
    delegateMin: vsn[3]!,
    delegateMax: vsn[4]!,
    delegateCur: vsn[5]!,
  };
}

/**
 * Adds `phi` to a new member. While it is unknown, the first read of the property starts the heartbeats of the pool. Until then
 * the property is not enumerable: programs often copy and print members, which must not start heartbeats.
 */
export function withPhi(member: Member, port: StatePort | undefined): Member {
  const phi = port?.phi(member.name);
  if (phi !== undefined) return Object.assign(member, { phi });
  if (!port || port.usesPhi || !member.capabilities.includes(Capability.state)) return member;
  const get = () => {
    port.usePhi();
    return port.phi(member.name);
  };
  return Object.defineProperty(member, "phi", { get, configurable: true });
}

/** Separates the reserved tags, so that a program can pass the other tags to `setTags` again. */
function dividedTags(all: Readonly<Record<string, string>>): Pick<Member, "tags" | "reservedTags"> {
  if (!Object.hasOwn(all, capabilityTag)) return { tags: all, reservedTags: {} };
  const { [capabilityTag]: value, ...tags } = all;
  if (!capabilitiesOf(all).includes(Capability.signatures)) return { tags, reservedTags: { [capabilityTag]: value! } };
  const { [identityTag]: key = "", ...rest } = tags;
  return { tags: rest, reservedTags: { [capabilityTag]: value!, [identityTag]: key } };
}
