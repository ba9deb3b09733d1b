import { hostname } from "node:os";
import { lanConfig } from "@hearsay/core";
import type { NodeOptions } from "hearsay/api";
import { describe, expect, test } from "vitest";
import { NodeError } from "../api/errors.ts";
import { settingsOf } from "../testing/all-features.ts";
import { poolSettings } from "./options.ts";

test("defaults", () => {
  expect(settingsOf({})).toEqual({
    name: hostname(),
    bindHost: "0.0.0.0",
    bindPort: 7946,
    advertiseHost: undefined,
    advertisePort: undefined,
    seeds: [],
    lazySeeds: false,
    config: lanConfig,
    keys: [],
    usesAccountKey: true,
    verifyIncoming: true,
    verifyOutgoing: true,
    label: "",
    cidrsAllowed: [],
    compression: true,
    tags: {},
    protocol: 5,
    broadcastTimeoutMs: 5000,
    tombstoneTimeoutMs: 24 * 3600 * 1000,
    keyringFile: undefined,
    snapshotPath: undefined,
    state: {
      config: {},
      file: undefined,
      saveIntervalMs: 10_000,
    },
    inheritedGossip: {},
    rejoinAfterLeave: false,
    userEventSizeLimit: 512,
    querySizeLimit: 1024,
    queryResponseSizeLimit: 1024,
    coordinates: true,
    beaconIntervalMs: 0,
    areOperatorsStated: false,
    isExtended: true,
    isSigning: false,
    isForceLeaveLocal: false,
    channels: {},
    phi: {},
    detector: "swim",
    crashGraceMs: 250,
    hostGraceMs: 0,
    flapDamping: {},
    remoteCommands: true,
    devices: false,
    files: {
      folder: undefined,
      maxBytes: 10 * 1024 ** 3,
      uploadRate: Number.POSITIVE_INFINITY,
      downloadRate: Number.POSITIVE_INFINITY,
      maxUploads: undefined,
      maxRequests: 8,
      publishers: undefined,
    },
  });
});

test("given options apply; undefined ones have their default", () => {
  const settings = settingsOf({
    name: "web-1",
    bind: "[::]:0",
    advertise: "[2001:DB8::0001]:80",
    seeds: ["10.0.0.1", "srv:_a._udp.example"],
    profile: "wan",
    config: { probeIntervalMs: 2000, probeTimeoutMs: 1000, indirectChecks: undefined as unknown as number },
    keys: ["AAAAAAAAAAAAAAAAAAAAAA==", new Uint8Array(32)],
    label: "blue",
    compression: false,
    tags: { role: "web" },
    isolate: false,
    snapshotPath: "/var/lib/pool",
    rejoinAfterLeave: true,
    userEventSizeLimit: 9216,
    querySizeLimit: 100,
    queryResponseSizeLimit: 200,
    coordinates: false,
  } as NodeOptions);
  expect(settings).toMatchObject({
    name: "web-1",
    bindHost: "::",
    bindPort: 0,
    advertiseHost: "2001:db8::1",
    advertisePort: 80,
    config: { probeIntervalMs: 2000, probeTimeoutMs: 1000, indirectChecks: 3, gossipNodes: 4 },
    keys: [new Uint8Array(16), new Uint8Array(32)],
    label: "blue",
    compression: false,
  });
});

describe("one line each, naming the option, the value and what would be right", () => {
  const cases: [options: object, option: string, message: string][] = [
    [{ name: "" }, "name", 'name must be a non-empty string, received ""'],
    [{ name: "ä".repeat(128) }, "name", "must be at most 255 bytes long, received 256 bytes"],
    [{ name: 7 }, "name", "name must be a non-empty string, received 7"],
    [{ bind: "0.0.0.0:99999" }, "bind", 'bind must have a port from 0 to 65535, received "0.0.0.0:99999"'],
    [
      { bind: "300.0.0.1" },
      "bind",
      'bind must be a valid IP address, received "300.0.0.1"; use an address such as 0.0.0.0, 10.0.0.5 or [::1], with an optional port',
    ],
    [
      { bind: "[nonsense:x]:7946" },
      "bind",
      'valid IP address, received "[nonsense:x]:7946"; use an address such as 0.0.0.0, 10.0.0.5 or [::1]',
    ],
    [{ bind: "a b" }, "bind", 'or a host name, received "a b"; use an address such as 0.0.0.0'],
    [
      { advertise: "1:2:3" },
      "advertise",
      'valid IP address, received "1:2:3"; use an address such as 10.0.0.5 or [2001:db8::5], with an optional port',
    ],
    [{ bind: "fe80::1%eth0" }, "bind", "zone"],
    [{ advertise: "0.0.0.0" }, "advertise", "must be a specific address"],
    [{ advertise: "10.0.0.1:0" }, "advertise", "must have a port from 1 to 65535"],
    [
      { seeds: "10.0.0.1" },
      "seeds",
      'seeds must be an array of addresses such as "10.0.0.1:7946", received "10.0.0.1"',
    ],
    [{ seeds: ["10.0.0.1", "a b"] }, "seeds[1]", 'seeds[1] must be an IP address or a host name, received "a b"'],
    [{ tags: { role: 1 } }, "tags.role", "tags.role must be a string, received 1"],
    [{ tags: ["web"] }, "tags", "must be an object"],
    [{ profile: "lna" }, "profile", 'profile must be lan, wan or local, received "lna"'],
    [
      { config: { probeInterval: 5 } },
      "config.probeInterval",
      "unknown option config.probeInterval; did you mean config.probeIntervalMs?",
    ],
    [{ config: { gossipNodes: 2.5 } }, "config.gossipNodes", "must be an integer from 1 to 1000, received 2.5"],
    [{ config: { probeTimeoutMs: 5000 } }, "config.probeTimeoutMs", "must not exceed config.probeIntervalMs (1000)"],
    [{ config: { streamPings: 1 } }, "config.streamPings", "must be a boolean"],
    [{ label: "x".repeat(256) }, "label", "must be at most 255 bytes long, received 256 bytes"],
    [{ compression: "yes" }, "compression", "must be a boolean"],
    [{ seed: ["10.0.0.1"] }, "seed", "unknown option seed; did you mean seeds?"],
    [{ signal: {} }, "signal", "must be an AbortSignal"],
    [{ protocol: 6 }, "protocol", "must be an integer from 2 to 5"],
    [
      { keyringFile: "keys.json", keys: [new Uint8Array(16)] },
      "keyringFile",
      "keyringFile cannot be combined with keys; use one or the other",
    ],
    [{ keyringFile: "" }, "keyringFile", 'keyringFile must be a non-empty string, received ""'],
    [
      { stateFile: "x", snapshotPath: "./x" },
      "snapshotPath",
      'snapshotPath must not be a file that stateFile also uses, received "./x"',
    ],
    [{ stateFile: "x", keyringFile: "x.log" }, "keyringFile", "a file that stateFile also uses"],
    [{ stateFile: "x", keyringFile: "x.log.new" }, "keyringFile", "a file that stateFile also uses"],
    [
      { stateFile: "x", snapshotPath: "x.all", levels: { seeds: ["10.0.0.1"] }, tags: { zone: "eu" } },
      "snapshotPath",
      "a file that stateFile also uses",
    ],
    [{ snapshotPath: "y", keyringFile: "a/../y" }, "keyringFile", "a file that snapshotPath also uses"],
    [{ snapshotPath: 7 }, "snapshotPath", "snapshotPath must be a non-empty string, received 7"],
    [{ snapshotPath: "a\0b" }, "snapshotPath", "null character"],
    [{ rejoinAfterLeave: 1 }, "rejoinAfterLeave", "must be a boolean"],
    [{ coordinates: "on" }, "coordinates", "must be a boolean"],
    [{ channels: { maxMessage: 5 } }, "channels.maxMessage", "did you mean channels.maxMessages?"],
    [{ channels: { maxBytes: 5 } }, "channels.maxBytes", "must be an integer from 1024"],
    [{ flapDamping: "off" }, "flapDamping", "must be an object"],
    [{ flapDamping: { halfLife: 5 } }, "flapDamping.halfLife", "did you mean flapDamping.halfLifeMs?"],
    [{ flapDamping: { reuseLimit: 5 } }, "flapDamping", "reuseLimit must not exceed suppressLimit (4), received 5"],
    [
      { userEventSizeLimit: 9217 },
      "userEventSizeLimit",
      "userEventSizeLimit must be at most 9216, received 9217; user event size limit exceeds limit of 9216 bytes",
    ],
    [{ userEventSizeLimit: 0 }, "userEventSizeLimit", "must be an integer from 1 to 9216"],
    [{ querySizeLimit: 0.5 }, "querySizeLimit", "must be an integer of at least 1"],
    [{ queryResponseSizeLimit: -1 }, "queryResponseSizeLimit", "must be an integer of at least 1"],
    [{ tombstoneTimeoutMs: 0 }, "tombstoneTimeoutMs", "must be a number of at least 1"],
  ];
  test.each(cases)("%j", (options, option, message) => {
    const error = refused(() => settingsOf(options as NodeOptions));
    expect(error).toMatchObject({ code: "BAD_OPTION", option });
    expect(error.message).toContain(message);
    expect(error.message).not.toContain("\n");
  });

  test("keys, whose values are never shown", () => {
    for (const [key, message] of [
      ["secret!", "keys[0] must be a Uint8Array or a base64 string; generate a key with: hearsay keygen"],
      [
        "c2VjcmV0",
        "keys[0] must be 16, 24 or 32 bytes long, received 6 bytes after decoding base64; generate a key with: hearsay keygen",
      ],
    ] as const) {
      const error = refused(() => settingsOf({ keys: [key] }));
      expect(error).toMatchObject({ code: "BAD_KEY", option: "keys", message });
    }
  });

  test("options of the other kind of node", () => {
    expect(refused(() => poolSettings({ tags: {} } as NodeOptions, ["meta"])).message).toContain("unknown option tags");
  });
});

describe("an unknown option", () => {
  const messageOf = (options: object) => refused(() => settingsOf(options as NodeOptions)).message;

  test("names the place of each protocol setting", () => {
    for (const name of Object.keys(lanConfig))
      expect(messageOf({ [name]: 1 })).toBe(`unknown option ${name}; did you mean config.${name}?`);
  });

  test.each([
    [{ gossipInterval: 1 }, "gossipInterval; did you mean config.gossipIntervalMs?"],
    [{ fanout: 3 }, "fanout; did you mean config.gossipNodes?"],
    [{ config: { fanout: 3 } }, "config.fanout; did you mean config.gossipNodes?"],
    [{ port: 1 }, 'port; did you mean bind, as in bind: "0.0.0.0:7946"?'],
    [{ config: { crashGraceMs: 1 } }, "config.crashGraceMs; did you mean crashGraceMs?"],
    [{ state: { stateFile: "x" } }, "state.stateFile; did you mean stateFile?"],
    [{ config: { halfLifeMs: 1 } }, "config.halfLifeMs; did you mean flapDamping.halfLifeMs?"],
    [{ maxMessages: 1 }, "maxMessages; did you mean channels.maxMessages?"],
    [{ reachOutShare: 1 }, "reachOutShare; did you mean state.reachOutShare?"],
    [{ region: "eu" }, "region; did you mean levels.region?"],
    [{ folder: "x" }, "folder; did you mean files.folder?"],
    [{ key: "secret" }, "key; did you mean keys?"],
    [{ config: { keys: ["secret"] } }, "config.keys; did you mean keys?"],
    [{ constructor: "secret" }, "constructor"],
  ] as [object, string][])("%j is refused without its value", (options, message) => {
    expect(messageOf(options)).toBe(`unknown option ${message}`);
  });
});

function refused(act: () => unknown): NodeError {
  try {
    act();
  } catch (error) {
    expect(error).toBeInstanceOf(NodeError);
    return error as NodeError;
  }
  throw new Error("not refused");
}
