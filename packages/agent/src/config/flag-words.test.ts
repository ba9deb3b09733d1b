import { NodeError, optionError } from "@hearsay/node/api/errors";
import { createNode } from "hearsay";
import { expect, test } from "vitest";
import { type AgentConfig, DEFAULT_CONFIG, table } from "../../test/composed.ts";
import { inFlagWords, inKeyWords, settingIn } from "./flag-words.ts";
import { nodeOptions, withPort } from "./node-options.ts";

const derived = (config: AgentConfig, keys: readonly string[] = []) => ({
  keys,
  tags: config.tags,
  bind: withPort(config.bind),
});
const silent = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };

test.each<[Partial<AgentConfig>, RegExp]>([
  [{ nodeName: "" }, /^-node must .* received ""$/],
  [{ bind: "999" }, /^-bind must /],
  [{ bind: "192.0.2.1:0", insecure: true }, /^-bind: 192\.0\.2\.1:0 .*not an address of this machine/],
  [{ advertise: "a b" }, /^-advertise must .* received "a b:7946"/],
  [{ label: "x".repeat(300) }, /^-label must /],
  [{ tags: { a: "x".repeat(600) } }, /^-tag must .*512 bytes/],
  [{ startJoin: ["a:1", "b c"], retryJoin: ["d:1"] }, /^-join must .* received "b c"$/],
  [{ startJoin: ["a:1"], retryJoin: ["a:1", "b c"] }, /^-retry-join must .* received "b c"$/],
  [{ startJoin: ["a:1", "a:1"], retryJoin: ["b c"] }, /^-retry-join must .* received "b c"$/],
  [{ cidrsAllowed: ["10.0.0.0/8", "x"] }, /^-cidrs-allowed must /],
  [{ tags: { hs: "x" } }, /^-tag hs is reserved/],
  [{ protocol: 9 }, /^-protocol must .* received 9$/],
  [{ userEventSizeLimit: 10_000 }, /^user_event_size_limit must .* received 10000;/],
  [{ gossipNodes: 0 }, /^-gossip-nodes must .* received 0$/],
  [{ probeIntervalMs: 300 }, /^-probe-timeout must not exceed -probe-interval \(300\), received 500/],
  [{ reconnectIntervalMs: -1 }, /^reconnect_interval must .* received -1$/],
])("%j", async (fields, message) => {
  const config = { ...DEFAULT_CONFIG, bind: "127.0.0.1:0", ...fields };
  const error = await createNode(nodeOptions(config, derived(config), silent)).then(
    (node) => node.close(),
    (reason: unknown) => reason,
  );
  expect(inFlagWords(error, config)).toMatch(message);
});

const badOption = (option: string, message: string) => new NodeError("BAD_OPTION", message, { option });

test.each([
  [optionError("name", 1, "must be a string"), "-node must be a string, received 1", "nodeName"],
  [optionError("tags.a b", 1, "must be a string"), "-tag a b must be a string, received 1", "tags"],
  [optionError("seeds[0]", 1, "must be a string"), "-retry-join must be a string, received 1", "retryJoin"],
  [badOption("keys", "keys[0] must be base64"), "-encrypt must be base64", "encryptKey"],
  [
    badOption("identityFile", "identityFile requires signedClaims"),
    "-identity-file requires -signed-claims",
    "identityFile",
  ],
  [badOption("bind", "bind: the port is in use"), "-bind: the port is in use", "bind"],
  [badOption("bind", "binding failed"), "-bind: binding failed", "bind"],
])("%s names the flag once, and leads to the setting", (error, text, setting) => {
  expect([inFlagWords(error, DEFAULT_CONFIG), settingIn(text, table)]).toEqual([text, setting]);
});

test("keys, and errors without a flag", async () => {
  const error = await createNode(nodeOptions(DEFAULT_CONFIG, derived(DEFAULT_CONFIG, ["AAAA"]), silent)).catch(
    (reason: unknown) => reason,
  );
  expect(inFlagWords(error, DEFAULT_CONFIG)).toMatch(/^-encrypt must .* received 3 bytes .* hearsay keygen$/);
  expect(inFlagWords(error, { ...DEFAULT_CONFIG, keyringFile: "keys.json" })).toMatch(/^-keyring-file must /);
  expect(inFlagWords(new Error("x: y"), DEFAULT_CONFIG)).toBe("x: y");
});

test.each([
  ["give -encrypt or -keyring-file, not both", 'give "encrypt_key" or "keyring_file", not both', ""],
  ["leave -state=false out", 'leave "state": false out', ""],
  ["-http-addr: want a port, such as -1 or x-bind", '"http_addr": want a port, such as -1 or x-bind', "httpAddr"],
  ["-mdns-iface: unknown", '"mdns.interface": unknown', "mdnsInterface"],
  ["mdns.interface: unknown", "mdns.interface: unknown", "mdnsInterface"],
  ["-nonsense: unknown", "-nonsense: unknown", ""],
])("%s, for the reader of a configuration file", (text, inKeys, setting) => {
  expect([inKeyWords(text, table), settingIn(text, table)]).toEqual([inKeys, setting]);
});
