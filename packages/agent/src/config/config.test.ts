import { expect, test } from "vitest";
import { type ConfigLayer, mergeConfig, mergeLayers } from "../../test/composed.ts";
import { configWarnings, contradictions } from "./config.ts";

test("later sources take precedence; lists and tags are joined", () => {
  const merged = mergeConfig([
    { nodeName: "a", label: "x", startJoin: ["1"], tags: { role: "web", dc: "eu" }, replayOnJoin: true, state: false },
    { nodeName: undefined, label: "y", startJoin: ["2"], tags: { dc: "us" }, role: "db", replayOnJoin: false },
  ]);
  expect(merged).toMatchObject({
    nodeName: "a",
    label: "y",
    startJoin: ["1", "2"],
    tags: { role: "db", dc: "us" },
    // As in Serf, a later source cannot turn a switch off that is off by default.
    replayOnJoin: true,
    state: false,
  });
  expect(mergeConfig([{ state: false }, { state: true }]).state).toBe(true);
});

test("intervals below a second, and above the limit of timers", () => {
  const times = (ms: number) => {
    const { retryIntervalMs, broadcastTimeoutMs } = mergeConfig([{ retryIntervalMs: ms, broadcastTimeoutMs: ms }]);
    return [retryIntervalMs, broadcastTimeoutMs];
  };
  expect([999, 1001, 2 ** 31].map(times)).toEqual([
    [1000, 1000],
    [1001, 1001],
    [2 ** 31 - 1, 2 ** 31 - 1],
  ]);
});

test.each<[ConfigLayer, string]>([
  [{ encryptKey: "k", keyringFile: "f" }, "encryptKey: Encryption key not allowed while using a keyring"],
  [{ mdnsInterface: "lo" }, "mdnsInterface: mDNS interface specified without enabling mDNS discovery"],
  [{ discover: "c", mdnsDisableIpv4: true, mdnsDisableIpv6: true }, "mdnsDisableIpv6: Invalid mDNS configuration"],
  [{ state: false, signedClaims: "observe" }, "signedClaims: Signed claims require replicated state"],
  [{ state: false, retryJoinWan: ["b"] }, "retryJoinWan: Bridges to other zones require replicated state"],
  [{ state: false, detector: "phi" }, "detector: The phi detector requires replicated state"],
  [{ state: false, detector: "cut" }, "detector: The cut detector requires replicated state"],
  [{ detector: "cut", signedClaims: "enforce" }, "detector: The cut detector cannot be combined with signed claims"],
])("refused: %j", (layer, problem) => {
  const found = contradictions(mergeLayers([layer])).map(({ setting, message }) => `${setting}: ${message}`);
  expect(found).toEqual([expect.stringContaining(problem)]);
  expect(() => mergeConfig([layer])).toThrow(problem.replace(/^\w+: /, ""));
});

const handler = { filter: [], command: "x", tags: [] } as never;

test.each<[ConfigLayer, string?]>([
  [{ rejoinAfterLeave: true }, "'RejoinAfterLeave' enabled without snapshot file"],
  [{ rejoinAfterLeave: true, snapshotPath: "f" }],
  [{ state: false, stateFile: "f" }, "the state file is neither read nor written"],
  [{ stateFile: "f" }],
  [{ bindWan: "a" }, "-bind-wan, -advertise-wan and -region have no effect"],
  [{ advertiseWan: "a" }, "-bind-wan, -advertise-wan and -region have no effect"],
  [{ region: "eu" }, "-bind-wan, -advertise-wan and -region have no effect"],
  [{ region: "eu", retryJoinWan: ["b"] }],
  [{ signedClaims: "observe" }, "this agent gets a new key every time it starts"],
  [{ signedClaims: "observe", identityFile: "f" }],
  [{ encryptKey: "k", encryptVerifyIncoming: false }, "unencrypted messages are accepted"],
  [{ keyringFile: "f", encryptVerifyIncoming: false }, "unencrypted messages are accepted"],
  [{ encryptVerifyIncoming: false }],
  [{ enableSyslog: true }, "logging to syslog is not supported"],
  [{ statsdAddr: "a" }, '"statsd_addr" has no effect'],
  [{ statsiteAddr: "a" }, '"statsite_addr" has no effect'],
  [{ eventHandlers: [handler] }],
])("warnings about %j", (layer, warning) => {
  const expected = warning === undefined ? [] : [expect.stringContaining(warning)];
  expect(configWarnings(mergeConfig([layer]))).toEqual(expected);
});
