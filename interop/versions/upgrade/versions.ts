/** The members of the rolling upgrade, and their options before and after it. */
import { join } from "node:path";
import type { NodeOptions } from "hearsay";

export const VERSIONS = ["old", "new"] as const;
export type Version = (typeof VERSIONS)[number];

/** The members in the order of their upgrade. A name begins with the member's zone. */
export const NAMES = ["eu-1", "us-1", "eu-0", "us-0", "eu-2"];

export const zoneOf = (name: string) => name.slice(0, 2);
/** The members of a member's zone, including that member. */
export const zoneMembers = (name: string) => NAMES.filter((other) => zoneOf(other) === zoneOf(name));
/** The member of a zone that is always a bridge, and that starts its roll-outs. */
export const firstOfZone = (name: string) => `${zoneOf(name)}-0`;

/** What all processes of a run know. */
export interface Site {
  /** Holds a folder for each member, and the files that stand for a database. */
  readonly folder: string;
  /** By member. */
  readonly addresses: Readonly<Record<string, string>>;
  /** The public keys of the members' identity files. */
  readonly publicKeys: Readonly<Record<string, string>>;
}

export const identityFile = (folder: string, name: string) => join(folder, name, "identity");

/**
 * What a member changes in its options when it is upgraded. Each change must be an upgrade step of CHANGELOG.md.
 * Remove the changes at a release, by moving them into `oldOptions`.
 */
const upgradeSteps: NodeOptions = {};

export function optionsOf(version: Version, name: string, site: Site): NodeOptions {
  return { ...oldOptions(name, site), ...(version === "new" && upgradeSteps) };
}

function oldOptions(name: string, { folder, addresses, publicKeys }: Site): NodeOptions {
  const wanAddress = (member: string) => `${addresses[member]}:8302`;
  return {
    name,
    bind: `${addresses[name]}:7946`,
    seeds: zoneMembers(name).map((member) => `${addresses[member]}:7946`),
    keys: [Buffer.alloc(32, 1).toString("base64")],
    tags: { zone: zoneOf(name) },
    // The larger zone has two bridges, and one member that is none.
    levels: { bind: wanAddress(name), seeds: [...new Set(NAMES.map(firstOfZone))].map(wanAddress), bridges: 1 },
    stateFile: join(folder, name, "state"),
    files: { folder: join(folder, name, "files") },
    signedClaims: "enforce",
    identityFile: identityFile(folder, name),
    rolloutOperators: [publicKeys[firstOfZone(name)]!],
    // A busy machine must not cause failures.
    config: { suspicionMult: 30 },
  };
}
