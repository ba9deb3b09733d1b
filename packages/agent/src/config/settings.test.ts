/** Each key of configuration files sets its own setting and no other, and the flag of that setting sets the same. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { AGENT_SPEC, type AgentConfig, DEFAULT_CONFIG, loadConfig, settingEntries } from "../../test/composed.ts";
import { parseCommand } from "../cli/parse.ts";
import type { AgentSetting } from "./settings.ts";

const directory = mkdtempSync(join(tmpdir(), "hearsay-keys-"));
afterAll(() => rmSync(directory, { recursive: true }));
const file = join(directory, "agent.json");
const keyringFile = join(directory, "keyring.json");
// The interface for multicast DNS needs a cluster name.
const discovery = join(directory, "discovery.json");

const key = Buffer.alloc(32, 1).toString("base64");
writeFileSync(keyringFile, JSON.stringify([key]));
writeFileSync(discovery, JSON.stringify({ discover: "c" }));
/** By key: a value that is not the default, and the settings that it changes. */
const examples: Readonly<Record<string, readonly [value: unknown, changes: Partial<AgentConfig>]>> = {
  node_name: ["x", { nodeName: "x" }],
  role: ["web", { tags: { role: "web" } }],
  tags: [{ a: "b" }, { tags: { a: "b" } }],
  tags_file: ["x", { tagsFile: "x" }],
  bind: ["x", { bind: "x" }],
  advertise: ["x", { advertise: "x" }],
  interface: ["x", { interfaceName: "x" }],
  discover: ["x", { discover: "x" }],
  "mdns.interface": ["x", { mdnsInterface: "x" }],
  "mdns.disable_ipv4": [true, { mdnsDisableIpv4: true }],
  "mdns.disable_ipv6": [true, { mdnsDisableIpv6: true }],
  encrypt_key: [key, { encryptKey: key }],
  keyring_file: [keyringFile, { keyringFile }],
  encrypt_verify_incoming: [false, { encryptVerifyIncoming: false }],
  encrypt_verify_outgoing: [false, { encryptVerifyOutgoing: false }],
  snapshot_path: ["x", { snapshotPath: "x" }],
  rejoin_after_leave: [true, { rejoinAfterLeave: true }],
  event_handlers: [["x"], { eventHandlers: [expect.objectContaining({ command: "x" })] }],
  rollout_operators: [["x"], { rolloutOperators: ["x"] }],
  rollout_check_timeout: ["5s", { rolloutCheckTimeoutMs: 5000 }],
  rollouts: [{ app: "x" }, { rollouts: { app: "x" } }],
  log_level: ["debug", { logLevel: "DEBUG" }],
  log_format: ["json", { logFormat: "json" }],
  rpc_addr: ["x", { rpcAddr: "x" }],
  rpc_auth: ["x", { rpcAuth: "x" }],
  http_addr: ["x", { httpAddr: "x" }],
  http_token: ["x", { httpToken: "x" }],
  http_metrics_token: ["x", { httpMetricsToken: "x" }],
  insecure: [true, { insecure: true }],
  protocol: [4, { protocol: 4 }],
  profile: ["wan", { profile: "wan" }],
  start_join: [["x"], { startJoin: ["x"] }],
  replay_on_join: [true, { replayOnJoin: true }],
  retry_join: [["x"], { retryJoin: ["x"] }],
  retry_interval: ["7s", { retryIntervalMs: 7000 }],
  retry_max_attempts: [7, { retryMaxAttempts: 7 }],
  leave_on_terminate: [true, { leaveOnTerminate: true }],
  skip_leave_on_interrupt: [true, { skipLeaveOnInterrupt: true }],
  gossip_interval: ["7s", { gossipIntervalMs: 7000 }],
  gossip_nodes: [7, { gossipNodes: 7 }],
  probe_interval: ["7s", { probeIntervalMs: 7000 }],
  probe_timeout: ["7s", { probeTimeoutMs: 7000 }],
  reconnect_interval: ["7s", { reconnectIntervalMs: 7000 }],
  reconnect_timeout: ["7s", { reconnectTimeoutMs: 7000 }],
  tombstone_timeout: ["7s", { tombstoneTimeoutMs: 7000 }],
  broadcast_timeout: ["7s", { broadcastTimeoutMs: 7000 }],
  user_event_size_limit: [7, { userEventSizeLimit: 7 }],
  query_size_limit: [7, { querySizeLimit: 7 }],
  query_response_size_limit: [7, { queryResponseSizeLimit: 7 }],
  disable_coordinates: [true, { disableCoordinates: true }],
  disable_name_resolution: [true, { disableNameResolution: true }],
  validate_node_names: [true, { validateNodeNames: true }],
  enable_syslog: [true, { enableSyslog: true }],
  syslog_facility: ["x", { syslogFacility: "x" }],
  statsite_addr: ["x", { statsiteAddr: "x" }],
  statsd_addr: ["x", { statsdAddr: "x" }],
  msgpackusenewtimeformat: [true, { msgpackUseNewTimeFormat: true }],
  enable_compression: [false, { enableCompression: false }],
  label: ["x", { label: "x" }],
  cidrs_allowed: [["10.0.0.0/8"], { cidrsAllowed: ["10.0.0.0/8"] }],
  state: [false, { state: false }],
  state_file: ["x", { stateFile: "x" }],
  files_dir: ["x", { filesDir: "x" }],
  files_max_bytes: [7, { filesMaxBytes: 7 }],
  files_upload_rate: [7, { filesUploadRate: 7 }],
  files_download_rate: [7, { filesDownloadRate: 7 }],
  files_publishers: [["x"], { filesPublishers: ["x"] }],
  devices: [true, { devices: true }],
  signed_claims: ["observe", { signedClaims: "observe" }],
  identity_file: ["x", { identityFile: "x" }],
  member_keys: [{ a: "x" }, { memberKeys: { a: "x" } }],
  authority_key: ["x", { authorityKey: "x" }],
  admission_ticket: ["x", { admissionTicket: "x" }],
  revoked_keys: [["x"], { revokedKeys: ["x"] }],
  listed_members_only: [true, { listedMembersOnly: true }],
  unsigned_members: [["x"], { unsignedMembers: ["x"] }],
  detector: ["phi", { detector: "phi" }],
  host_grace: ["500ms", { hostGraceMs: 500 }],
  crash_grace: ["1s", { crashGraceMs: 1000 }],
  flap_damping: [false, { flapDamping: false }],
  remote_commands: [false, { remoteCommands: false }],
  beacon_interval: ["1s", { beaconIntervalMs: 1000 }],
  retry_join_wan: [["x"], { retryJoinWan: ["x"] }],
  bind_wan: ["x", { bindWan: "x" }],
  advertise_wan: ["x", { advertiseWan: "x" }],
  bridges: [2, { bridges: 2 }],
  region: ["eu", { region: "eu" }],
  isolate: [true, { isolate: true }],
};

const load = async (...words: string[]) =>
  (await loadConfig(parseCommand(AGENT_SPEC, ["-config-file", discovery, ...words]).flags)).config;
const settings = settingEntries.map(([, setting]) => [setting.key, setting] as const);

test("each setting has an example", () => {
  expect(Object.keys(examples).sort()).toEqual(settings.map(([name]) => name).sort());
});

test.each(settings)("%s", async (name, setting) => {
  const [value, changes] = examples[name]!;
  const expected = { ...DEFAULT_CONFIG, discover: "c", ...changes };
  const [first, part] = name.split(".") as [string, string?];
  writeFileSync(file, JSON.stringify({ [first]: part === undefined ? value : { [part]: value } }));
  expect(await load("-config-file", file)).toEqual(expected);
  if (setting.flag !== undefined) expect(await load(flagWord(setting, value))).toEqual(expected);
});

/** The flag with the value that a file has for the same setting. */
function flagWord({ flag, flagTurnsOff, kind }: AgentSetting, value: unknown): string {
  const text = kind === "tags" ? Object.entries(value as object)[0]!.join("=") : String(value);
  return `-${flag![0]}=${flagTurnsOff ? value === false : text}`;
}

/** `lan (the default)`, `Default 30s.` and `On by default`, as values of the setting. */
function defaultIn(help: string): unknown {
  const word = /(\w+) \((?:[^()]*, )?the default\)/.exec(help)?.[1];
  const [, amount, unit] = /Default (\d+)(ms|s)?[.:,](?!\d)/.exec(help) ?? [];
  if (word !== undefined) return word.toUpperCase();
  if (amount !== undefined) return Number(amount) * (unit === "s" ? 1000 : 1);
  return help.includes("On by default") ? true : undefined;
}

test.each(settingEntries.filter(([, { help }]) => defaultIn(help) !== undefined))(
  "the help of %s names its default",
  (_name, { help, default: value }) => {
    expect(defaultIn(help)).toBe(typeof value === "string" ? value.toUpperCase() : value);
  },
);
