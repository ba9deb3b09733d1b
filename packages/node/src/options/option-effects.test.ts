/** Tests which settings each option of `createNode` changes, and what it refuses. */

import { capabilityTag } from "@hearsay/mesh/peers/capabilities";
import type { NodeOptions } from "hearsay/api";
import { expect, test } from "vitest";
import { settingsOf } from "../testing/all-features.ts";
import { errorText, plainText, resultText, shorten } from "../testing/plain-text.ts";
import { poolSettings } from "./options.ts";

const publicKey = "A".repeat(43);
const otherKey = "B".repeat(43);
const ticket = Buffer.alloc(104, 1).toString("base64url");
const common = { name: "a" };
const signed = { signedClaims: "enforce" };
const zone = { tags: { zone: "z1" } };
const name250 = "n".repeat(250);

const given: readonly object[] = [
  { bind: ":7001" },
  { bind: "10.0.0.5" },
  { bind: " host-1:8000 " },
  { bind: "[::1]:1" },
  { bind: 7946 },
  { bind: "srv:_a._udp.example" },
  { bind: "_a._udp.example" },
  { advertise: "_a._udp.example" },
  { advertise: "host-1" },
  { advertise: "host-1:8000" },
  { advertise: ":8000" },
  { advertise: "[::]:8000" },
  { advertise: "srv:_a._udp.example" },
  { advertise: 5 },
  { seeds: ["10.0.0.1", "host-1:80"] },
  { seeds: [7] },
  { lazySeeds: true },
  { lazySeeds: "yes" },
  { profile: "wan" },
  { profile: "local" },
  { profile: "toString" },
  { config: null },
  { config: { streamPings: false } },
  { config: { probeIntervalMs: 400 } },
  { config: { probeIntervalMs: 0 } },
  { config: { probeIntervalMs: 1000, probeTimeoutMs: 1000 } },
  { config: { toString: 1 } },
  { insecure: true },
  { insecure: "true" },
  { verifyIncoming: false },
  { verifyIncoming: 0 },
  { verifyOutgoing: false },
  { verifyOutgoing: 0 },
  { label: "x".repeat(255) },
  { label: 5 },
  { name: "n".repeat(255) },
  { name: "\ud800" },
  { cidrsAllowed: ["10.0.0.0/8"] },
  { cidrsAllowed: "10.0.0.0/8" },
  { compression: false },
  { keys: "AAAA" },
  { tags: null },
  { tags: { [capabilityTag]: "1" } },
  { tags: { hk: "1" } },
  { ...signed, tags: { hk: "1" } },
  { isolate: 1 },
  { protocol: 2 },
  { protocol: 1 },
  { protocol: 4.5 },
  { broadcastTimeoutMs: 1 },
  { broadcastTimeoutMs: 0.5 },
  { tombstoneTimeoutMs: 1.5 },
  { keyringFile: "/keys.json" },
  { keyringFile: "/keys.json", keys: [] },
  { snapshotPath: "/snapshot" },
  { snapshotPath: "/x.log", stateFile: "/x" },
  { identityFile: "/x", snapshotPath: "/x", ...signed },
  { identityFile: "/x", snapshotPath: "/x" },
  { rejoinAfterLeave: true },
  { userEventSizeLimit: 1 },
  { userEventSizeLimit: "1" },
  { querySizeLimit: 1 },
  { queryResponseSizeLimit: 1 },
  { coordinates: false },
  { beaconIntervalMs: 1.5 },
  { beaconIntervalMs: 86_400_000 },
  { beaconIntervalMs: 86_400_001 },
  { flapDamping: false },
  { flapDamping: { halfLifeMs: 5000 } },
  { remoteCommands: false },
  { remoteCommands: "no" as never },
  { state: false },
  { state: false, devices: true },
  { protocol: 2, devices: true },
  { devices: true },
  { devices: true, files: { maxUploads: 0 } },
  { devices: true, files: { maxUploads: 1 } },
  { devices: "yes" },
  { signal: new AbortController().signal },

  { signedClaims: "off" },
  { signedClaims: "observe" },
  signed,
  { signedClaims: true },
  { ...signed, state: false },
  { ...signed, detector: "cut" },
  { ...signed, detector: "phi" },
  { ...signed, identityFile: "/identity" },
  { identityFile: "" },
  { ...signed, memberKeys: { b: publicKey } },
  { memberKeys: { b: "A".repeat(42) } },
  { memberKeys: [publicKey] },
  { ...signed, authorityKey: publicKey },
  { authorityKey: `${publicKey}A` },
  { ...signed, listedMembersOnly: true },
  { listedMembersOnly: 1 },
  { listedMembersOnly: true, authorityKey: publicKey },
  { ...signed, revokedKeys: [publicKey] },
  { revokedKeys: ["+".repeat(43)] },
  { revokedKeys: publicKey },
  { ...signed, unsignedMembers: ["b"] },
  { unsignedMembers: [""] },
  { unsignedMembers: "b" },
  { unsignedMembers: ["b"], memberKeys: { b: publicKey } },
  { ...signed, admissionTicket: ticket },
  { admissionTicket: ticket.slice(2) },
  { admissionTicket: new Uint8Array(104) },

  { ...zone, levels: {} },
  { ...zone, levels: { region: "r1", bridges: 0, seeds: ["10.0.0.1"], bind: "10.0.0.2", advertise: "10.0.0.3:5" } },
  { ...zone, levels: { advertise: "10.0.0.3" }, bind: "10.0.0.8:1", advertise: "10.0.0.9:2" },
  { ...zone, levels: {}, bind: "10.0.0.8:1", advertise: "10.0.0.9:2" },
  { ...zone, levels: { bridges: 16 } },
  { ...zone, levels: { bridges: 17 } },
  { ...zone, levels: { bridges: 1.5 } },
  { ...zone, levels: { region: 5 } },
  { ...zone, levels: { region: "a b" } },
  { ...zone, levels: { bridge: 1 } },
  { ...zone, levels: { seeds: "10.0.0.1" } },
  { ...zone, levels: true },
  { ...zone, levels: {}, state: false },
  { ...zone, levels: {}, label: "l".repeat(248) },
  { ...zone, levels: {}, label: "l".repeat(247) },
  { levels: {}, tags: { zone: "z12345" }, name: name250 },
  { levels: {}, tags: { zone: "z123" }, name: name250 },
  { levels: {} },
  { levels: {}, tags: { zone: "" } },
  { levels: {}, tags: { zone: "a b" } },
  {
    ...zone,
    levels: {},
    ...signed,
    memberKeys: { "b.z1": publicKey, "c.z2": otherKey },
    unsignedMembers: ["d.z1", "e"],
  },

  { files: null },
  { files: { folder: "/files" } },
  { files: { folder: 1 } },
  { files: { maxBytes: 1 } },
  { files: { maxBytes: 0 } },
  { files: { uploadRate: 1.5 } },
  { files: { downloadRate: 2 } },
  { files: { downloadRate: Number.POSITIVE_INFINITY } },
  { files: { maxUploads: 0 } },
  { files: { maxUploads: 65 } },
  { files: { maxRequests: 64 } },
  { files: { maxRequests: 0 } },
  { files: { publishers: [] } },
  { files: { publishers: [publicKey] } },
  { files: { publishers: ["x"] } },
  { files: { publisher: [publicKey] } },
];

/** The settings that differ from those without options. */
function effect(options: object): string {
  const before = fields(grouped(common));
  const after = fields(grouped({ ...common, ...options } as NodeOptions));
  const changed = [...after]
    .filter(([key, value]) => before.get(key) !== value)
    .map(([key, value]) => `${key}: ${value}`);
  const gone = [...before.keys()].filter((key) => !after.has(key));
  return [...changed, ...(gone.length === 0 ? [] : [`without ${gone.join(", ")}`])].join("; ") || "no change";
}

/** Without the settings that follow from others. Those that need replicated state are in its group. */
function grouped(options: NodeOptions): object {
  const {
    isExtended: _e,
    isSigning: _s,
    isForceLeaveLocal: _f,
    place: _p,
    phi,
    detector,
    crashGraceMs,
    channels,
    signedClaims,
    levels,
    ...rest
  } = settingsOf(options);
  const { state } = rest;
  // The record lists the fields in this order, with `config` first.
  const group = state && Object.assign({ config: state.config, phi, detector, crashGraceMs, channels }, state);
  return { ...rest, state: group, signedClaims, levels };
}

/** The values of settings, and of the settings in them. */
function fields(settings: object): Map<string, string> {
  const isGroup = (value: unknown) => typeof value === "object" && value !== null && !Array.isArray(value);
  return new Map(
    Object.entries(settings).flatMap(([key, value]) =>
      isGroup(value) && Object.keys(value).length > 0
        ? Object.entries(value).map(([inner, part]) => [`${key}.${inner}`, plainText(part)] as const)
        : [[key, plainText(value)] as const],
    ),
  );
}

// After an intended change, `npm test -- option-effects -u` writes the new texts.
test("each option changes its own settings, or is refused with a clear message", async () => {
  const lines = given.map((options) => {
    let result: string;
    try {
      result = effect(options);
    } catch (error) {
      result = errorText(error);
    }
    return `${plainText(options)}\n  ${result}`;
  });
  await expect(shorten(`${lines.join("\n")}\n`)).toMatchFileSnapshot("option-effects.txt");
});

test("createMemberlist and createDevice accept the options of pools, and those that their callers check", () => {
  const accepts = (options: object) => resultText(() => poolSettings(options, ["meta"]).name);
  expect([
    accepts({ name: "a", meta: 1, logger: undefined }),
    accepts({ name: "a", tags: undefined }),
    accepts({ name: "a", devices: true }),
    accepts(null as never),
  ]).toEqual([
    '"a"',
    '"a"',
    "BAD_OPTION devices | unknown option devices",
    expect.stringMatching(/^BAD_OPTION options \| options must be an object, received .*; for example, \{ name/),
  ]);
});
