/**
 * Capabilities: the extensions to Serf that a member supports. They are announced in one reserved tag, which Serf's agents
 * leave unchanged: the revision of the protocol, then a letter for each capability. A revision implies the abilities that cannot be
 * switched off. Members of revision 1 accept any number and read only the letters, so every revision sends all of its letters.
 */

import { identityTag } from "@hearsay/features/identity/protocol/identity-tag";
import { encodeTags, type Tags } from "@hearsay/serf";
import { zoneIn } from "./own-zone.ts";

/** The reserved tag. */
export const capabilityTag = "hs";

export const Capability = {
  state: "s",
  counters: "c",
  aggregates: "a",
  /** Drops counters that are deleted or expired. */
  counterEnds: "d",
  /** Understands clock notices. */
  clockNotices: "w",
  /**
   * Needs no heartbeats. Members send heartbeats while a live member lacks this letter: one that uses phi accrual, or one of an
   * old version, which always expects them.
   */
  needsNoHeartbeats: "q",
  /** Accepts watch streams, and understands reports about ended processes (`crash/`). */
  crashes: "k",
  /** Takes part in channels. */
  channels: "h",
  /** Forwards messages of channels to subscribers of its zone. Announced only by members with the tag `zone`. */
  zones: "z",
  /** Takes part in the broadcast tree (`tree/`). */
  tree: "t",
  /** Observes other members for the cut detector, and answers its pings (`cut/`). */
  cuts: "o",
  /** Signs its claims, and has its public key in the tag `hk` (`identity/`). */
  signatures: "i",
  /** Knows the authority of the pool, and takes its revocations (`identity/revocations.ts`). */
  revocations: "r",
  /** Signs its replicated data, and passes on the proofs of others (`identity/data-proofs.ts`). */
  proofs: "p",
  /** Takes notices about other zones (`levels/`). */
  levels: "l",
  /** Connects its zone with others if it is chosen (`levels/`). */
  bridges: "b",
  /** Takes part in the shared keys and counters of all zones (`levels/wide-state.ts`). */
  wideState: "g",
  /** Takes part in the shared keys and counters of its region (`levels/wide-state.ts`). */
  regionState: "e",
  /** Takes part in the channels of all zones (`levels/wide-channels.ts`). */
  wideChannels: "u",
  /** Changes the encryption keys of its zone for other zones, if it is a bridge (`levels/key-messages.ts`). */
  wideKeys: "y",
  /** Sends chunks of files to other members (`ExtendedSerf.requestFile`). */
  files: "f",
  /** Answers devices that are no members (`ExtendedSerf.answerDevice`). */
  devices: "v",
  /**
   * Is always a bridge if it is the first member of its zone with this letter (`levels/bridge-role.ts`). Some versions know all data of
   * other zones, but do not do this.
   */
  extraBridge: "x",
} as const;

/** The revision of the protocol that this code speaks. docs/serf.md lists the abilities of each revision. */
export const protocolRevision = 2;
/** Letters of every capable member. The others are optional, because a program's own tags may leave no space for them. */
const required = Capability.state + Capability.counters + Capability.aggregates;
/** Added in this order, as long as the tags fit their size limit. */
const optional = [
  Capability.levels,
  Capability.bridges,
  Capability.wideState,
  Capability.wideChannels,
  Capability.regionState,
  Capability.wideKeys,
  Capability.revocations,
  Capability.counterEnds,
  Capability.clockNotices,
  Capability.needsNoHeartbeats,
  Capability.crashes,
  Capability.cuts,
  Capability.channels,
  Capability.tree,
  Capability.files,
  Capability.devices,
  Capability.zones,
  Capability.extraBridge,
];
/** Longest accepted value of the tag: characters. */
const maxLength = 64;

export interface CapabilityOptions {
  /** This member needs the heartbeats of the others. Default false. */
  readonly usesPhi?: boolean;
  /** This member takes part in the detection of ended processes. Default true. */
  readonly findsCrashes?: boolean;
  /** This member takes part in the broadcast tree. Default true. */
  readonly usesTree?: boolean;
  /** This member uses the cut detector. Default false. */
  readonly usesCuts?: boolean;
  /** This member signs its claims with this key: base64url. */
  readonly publicKey?: string | undefined;
  /** This member knows the public key of the pool's authority. Default false. */
  readonly hasAuthority?: boolean;
  /** This member takes notices about other zones. Default false. */
  readonly hasLevels?: boolean;
  /** This member can connect its zone with others. Default: as `hasLevels`. */
  readonly canBridge?: boolean;
  /** This member encrypts all messages, and accepts no others. Default false. */
  readonly isEncrypted?: boolean;
  /** This member sends chunks of files to others. Default false. */
  readonly servesFiles?: boolean;
  /** This member answers devices. Default false. */
  readonly servesDevices?: boolean;
}

/** Returns the tags with the capability tag added. */
export function withCapabilities(
  tags: Tags,
  {
    usesPhi = false,
    findsCrashes = true,
    usesTree = true,
    usesCuts = false,
    publicKey,
    hasAuthority = false,
    hasLevels = false,
    canBridge = hasLevels,
    isEncrypted = false,
    servesFiles = false,
    servesDevices = false,
  }: CapabilityOptions = {},
): Tags {
  const own = publicKey === undefined ? {} : { [identityTag]: publicKey };
  const letters = publicKey === undefined ? required : required + Capability.signatures + Capability.proofs;
  let all: Tags = { ...tags, ...own, [capabilityTag]: `${protocolRevision}${letters}` };
  const left = [
    usesPhi ? Capability.needsNoHeartbeats : "",
    findsCrashes ? "" : Capability.crashes,
    hasAuthority ? "" : Capability.revocations,
    usesTree ? "" : Capability.tree,
    usesCuts ? "" : Capability.cuts,
    hasLevels ? "" : Capability.levels + Capability.wideState + Capability.wideChannels + Capability.regionState,
    canBridge ? "" : Capability.bridges + Capability.extraBridge,
    canBridge && isEncrypted ? "" : Capability.wideKeys,
    servesFiles ? "" : Capability.files,
    servesDevices ? "" : Capability.devices,
    zoneIn(tags) === undefined ? Capability.zones : "",
  ];
  for (const letter of optional) {
    if (left.some((letters) => letters.includes(letter))) continue;
    const more = { ...all, [capabilityTag]: all[capabilityTag] + letter };
    if (!fits(more)) break;
    all = more;
  }
  return all;
}

/** Whether the tags are within their size limit. */
export function fits(tags: Tags): boolean {
  try {
    encodeTags(tags);
    return true;
  } catch {
    return false;
  }
}

/** The last result of `capabilitiesOf`. Most members of a pool have equal letters, and then share one string. */
let latest = { value: "", letters: "" };

/** The capability letters in a member's tags. Empty if the tag is missing or invalid. */
export function capabilitiesOf(tags: Tags): string {
  const value = Object.hasOwn(tags, capabilityTag) ? tags[capabilityTag]! : "";
  if (value !== latest.value && value.length <= maxLength)
    latest = { value, letters: /^[1-9][0-9]*([a-z]*)$/.exec(value)?.[1] ?? "" };
  return value.length <= maxLength ? latest.letters : "";
}

/** The revision of the protocol in a member's tags. 0 if the tag is missing or invalid. */
export function revisionOf(tags: Tags): number {
  return capabilitiesOf(tags) === "" ? 0 : Number.parseInt(tags[capabilityTag]!, 10);
}
