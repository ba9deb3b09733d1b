import type { Logger } from "@hearsay/node/api/api";
import { servesAtOnceKey } from "@hearsay/node/options/options";
import { expect, test } from "vitest";
import { type ConfigLayer, mergeConfig } from "../../test/composed.ts";
import { nodeOptions, withPort } from "./node-options.ts";

const logger = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };
const derived = { keys: ["key"], tags: { role: "web" }, bind: "127.0.0.1:7000" };
const optionsOf = (layer: ConfigLayer) => nodeOptions(mergeConfig([layer]), derived, logger);

/** Every setting that the node uses, each with a value of its own. */
const all: ConfigLayer = {
  nodeName: "a",
  bind: "ignored",
  advertise: "10.0.0.1",
  tags: { from: "settings" },
  userEventSizeLimit: 501,
  querySizeLimit: 502,
  queryResponseSizeLimit: 503,
  startJoin: ["b", "c"],
  retryJoin: ["c", "d"],
  snapshotPath: "snapshot",
  rejoinAfterLeave: true,
  stateFile: "state",
  encryptVerifyIncoming: false,
  encryptVerifyOutgoing: true,
  enableCompression: false,
  profile: "wan",
  protocol: 4,
  label: "pool",
  cidrsAllowed: ["10.0.0.0/8"],
  disableCoordinates: true,
  broadcastTimeoutMs: 7001,
  gossipIntervalMs: 701,
  gossipNodes: 7,
  probeIntervalMs: 703,
  probeTimeoutMs: 702,
  reconnectIntervalMs: 7002,
  reconnectTimeoutMs: 7003,
  tombstoneTimeoutMs: 7004,
  filesDir: "files",
  filesMaxBytes: 601,
  filesUploadRate: 602,
  filesDownloadRate: 603,
  filesPublishers: ["p"],
  devices: true,
  signedClaims: "observe",
  identityFile: "identity",
  memberKeys: { b: "key-of-b" },
  authorityKey: "authority",
  admissionTicket: "ticket",
  revokedKeys: ["stolen"],
  listedMembersOnly: true,
  unsignedMembers: ["serf"],
  detector: "phi",
  crashGraceMs: 300,
  hostGraceMs: 500,
  flapDamping: false,
  remoteCommands: false,
  beaconIntervalMs: 8000,
  isolate: true,
  retryJoinWan: ["bridge"],
  bindWan: "bind-wan",
  advertiseWan: "advertise-wan",
  bridges: 5,
  region: "eu",
};

test("each setting reaches the node as the option that it belongs to", () => {
  const { logger: _, ...options } = optionsOf(all);
  expect(options).toEqual({
    name: "a",
    insecure: false,
    bind: "127.0.0.1:7000",
    advertise: "10.0.0.1:7946",
    tags: { role: "web" },
    keys: ["key"],
    userEventSizeLimit: 501,
    querySizeLimit: 502,
    queryResponseSizeLimit: 503,
    seeds: ["b", "c", "d"],
    lazySeeds: true,
    [servesAtOnceKey]: true,
    snapshotPath: "snapshot",
    rejoinAfterLeave: true,
    state: true,
    stateFile: "state",
    verifyIncoming: false,
    verifyOutgoing: true,
    compression: false,
    profile: "wan",
    protocol: 4,
    label: "pool",
    cidrsAllowed: ["10.0.0.0/8"],
    coordinates: false,
    broadcastTimeoutMs: 7001,
    tombstoneTimeoutMs: 7004,
    config: {
      gossipIntervalMs: 701,
      gossipNodes: 7,
      probeIntervalMs: 703,
      probeTimeoutMs: 702,
      reconnectIntervalMs: 7002,
      reconnectTimeoutMs: 7003,
    },
    files: { folder: "files", maxBytes: 601, uploadRate: 602, downloadRate: 603, publishers: ["p"] },
    devices: true,
    signedClaims: "observe",
    identityFile: "identity",
    memberKeys: { b: "key-of-b" },
    authorityKey: "authority",
    admissionTicket: "ticket",
    revokedKeys: ["stolen"],
    listedMembersOnly: true,
    unsignedMembers: ["serf"],
    detector: "phi",
    crashGraceMs: 300,
    hostGraceMs: 500,
    flapDamping: false,
    remoteCommands: false,
    beaconIntervalMs: 8000,
    isolate: true,
    levels: { seeds: ["bridge"], bind: "bind-wan", advertise: "advertise-wan", bridges: 5, region: "eu" },
  });
});

test("options that depend on other settings", () => {
  const plain = optionsOf({});
  expect(plain).toMatchObject({ keys: ["key"], coordinates: true, seeds: [] });
  for (const missing of ["levels", "advertise", "keyringFile", "stateFile"]) expect(plain).not.toHaveProperty(missing);
  const ring = optionsOf({ keyringFile: "ring.json" });
  expect(ring).toMatchObject({ keyringFile: "ring.json" });
  expect(ring).not.toHaveProperty("keys");
  expect(optionsOf({ state: false, stateFile: "state" })).not.toHaveProperty("stateFile");
});

test.each([
  ["10.0.0.1", "10.0.0.1:7946"],
  ["10.0.0.1:80", "10.0.0.1:80"],
  [":80", ":80"],
  ["host", "host:7946"],
  ["::1", "[::1]:7946"],
  ["[::1]", "[::1]:7946"],
  ["[::1]:80", "[::1]:80"],
  ["fe80::1:80", "[fe80::1:80]:7946"],
])("the port of %s", (address, whole) => {
  expect(withPort(address)).toBe(whole);
});

test("of the node's log lines for events, the agent keeps those that it does not log itself", () => {
  const lines: string[] = [];
  const write = (level: string) => (fields: { readonly component?: string }, message: string) =>
    void lines.push(`${level} ${fields.component ?? "node"}: ${message}`);
  const node = nodeOptions(mergeConfig([]), derived, {
    trace: write("trace"),
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
  }).logger as Logger;
  for (const level of ["trace", "debug", "info", "warn", "error"] as const) {
    for (const event of [undefined, "dropped", "member-failed", "isolated", "name-vote", "full"]) {
      node[level](event === undefined ? {} : { event }, event ?? "no event");
    }
  }
  expect(lines).toEqual([
    "trace node: no event",
    "trace memberlist: dropped",
    "debug node: no event",
    "debug memberlist: dropped",
    "info node: no event",
    "info memberlist: dropped",
    "warn node: no event",
    "warn memberlist: dropped",
    "warn serf: full",
    "error node: no event",
    "error memberlist: dropped",
    "error serf: full",
  ]);
});
