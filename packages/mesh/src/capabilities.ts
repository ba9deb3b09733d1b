/**
 * Capabilities: the extensions to Serf that a member supports. They are announced in one reserved tag, which Serf's agents
 * leave unchanged: the revision of the protocol, then a letter for each capability. A revision implies the abilities that cannot be
 * switched off. Members of revision 1 accept any number and read only the letters, so every revision sends all of its letters.
 */

import { encodeTags, type Tags } from "@hearsay/serf";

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
  /** Accepts watch streams, and understands reports about ended processes. */
  crashes: "k",
  /** Takes part in channels. */
  channels: "h",
  /** Forwards messages of channels to subscribers of its zone. Announced only by members with the tag `zone`. */
  zones: "z",
  /** Takes part in the broadcast tree. */
  tree: "t",
  /** Observes other members for the cut detector, and answers its pings. */
  cuts: "o",
  /** Signs its claims, and has its public key in the tag `hk`. */
  signatures: "i",
  /** Knows the authority of the pool, and takes its revocations. */
  revocations: "r",
  /** Signs its replicated data, and passes on the proofs of others. */
  proofs: "p",
  /** Takes notices about other zones. */
  levels: "l",
  /** Connects its zone with others if it is chosen. */
  bridges: "b",
  /** Takes part in the shared keys and counters of all zones. */
  wideState: "g",
  /** Takes part in the shared keys and counters of its region. */
  regionState: "e",
  /** Takes part in the channels of all zones. */
  wideChannels: "u",
  /** Changes the encryption keys of its zone for other zones, if it is a bridge. */
  wideKeys: "y",
  /** Sends chunks of files to other members. */
  files: "f",
  /** Answers devices that are no members. */
  devices: "v",
  /**
   * Is always a bridge if it is the first member of its zone with this letter. Some versions know all data of
   * other zones, but do not do this.
   */
  extraBridge: "x",
} as const;

/** The revision of the protocol that this code speaks. docs/serf.md lists the abilities of each revision. */
export const protocolRevision = 2;
/** Always announced, in this order. The others are optional, because a program's own tags may leave no space for them. */
export const requiredLetters = [Capability.state, Capability.counters, Capability.aggregates].join("");
export const signingLetters = Capability.signatures + Capability.proofs;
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

/** Returns the tags with the capability tag added. The order of `letters` does not matter. */
export function withCapabilities(tags: Tags, letters: string): Tags {
  const required = [...requiredLetters, ...signingLetters].filter((letter) => letters.includes(letter));
  let all: Tags = { ...tags, [capabilityTag]: `${protocolRevision}${required.join("")}` };
  for (const letter of optional) {
    if (!letters.includes(letter)) continue;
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
