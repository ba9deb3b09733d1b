/** `hearsay validate` accepts exactly the configurations with which an agent starts, if need be with a further flag. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { loadConfig, program, validate } from "../../test/composed.ts";
import { Flags } from "../cli/spec.ts";
import { AgentLog } from "../log/agent-log.ts";
import { Agent } from "./agent.ts";

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "hearsay-validate-"));
  put("keys.json", [KEY]);
  put("no-keys.json", []);
  put("bad-key.json", [KEY, "AAAA"]);
  put("tags.json", { role: "web" });
  put("bad-tags.json", { role: 5 });
  put("text.txt", "This is no file of Hearsay.\nIt has two lines.\n");
  put("empty", "");
  mkdirSync(join(folder, "folder"));
});
afterAll(() => rmSync(folder, { recursive: true }));

const KEY = Buffer.alloc(32, 1).toString("base64");
/** Addresses on loopback, with free ports. */
const HERE = { bind: "127.0.0.1:0", rpc_addr: "127.0.0.1:0", profile: "local" };
/** An agent without a peer sends nothing from this address. */
const REMOTE = { advertise: "192.0.2.1", encrypt_key: KEY };
const PUBLIC_KEY = "A".repeat(43);

function put(name: string, content: unknown): string {
  const path = join(folder, name);
  writeFileSync(path, typeof content === "string" || content instanceof Uint8Array ? content : JSON.stringify(content));
  return path;
}

/** Starts an agent with the file. Resolves to its error; undefined if it has started. */
async function startError(path: string, ...flags: [name: string, value: string][]): Promise<string | undefined> {
  try {
    const { config, keys } = await loadConfig(new Flags([["config-file", path], ...flags]));
    const log = new AgentLog({ level: "ERR", format: "text", write() {} });
    await (await Agent.start(config, keys, log, program)).close();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Settings for the agent, with those of `HERE`. `FOLDER` is the folder of this test. */
const accepted: readonly Readonly<Record<string, unknown>>[] = [
  {},
  { node_name: "", bind: "127.0.0.1:0", label: "" },
  { Node_Name: "a", validate_node_names: true, role: "web", protocol: 0, query_size_limit: 0 },
  { interface: "lo" },
  { http_addr: "127.0.0.1:0" },
  { http_addr: "0.0.0.0:0", http_token: "sesame" },
  { tags: { a: null, b: "x" } },
  { tags_file: "FOLDER/tags.json" },
  { tags_file: "FOLDER/missing.json" },
  { tags_file: "FOLDER/empty" },
  { keyring_file: "FOLDER/keys.json" },
  { encrypt_key: KEY },
  { snapshot_path: "FOLDER/new.snapshot", state_file: "FOLDER/new.state", rejoin_after_leave: true },
  { snapshot_path: "FOLDER/empty" },
  { event_handlers: ["user:a=x", "member-join[role=web]=y", "z"] },
  { protocol: 2 },
  { protocol: 4, detector: "phi", crash_grace: "1m" },
  { detector: "cut" },
  { state: false, enable_syslog: true, statsd_addr: "x" },
  { state_file: "FOLDER/x.state", state: false },
  { retry_interval: "1ms", reconnect_interval: "1h30m", log_level: "debug", log_format: "json" },
  { mdns: { disable_ipv4: true, interface: "" } },
  { devices: true, rollouts: { app: "echo 1" } },
  { ...REMOTE, devices: true, rollout_operators: "any" },
  { ...REMOTE, rollouts: { app: "echo 1" }, rollout_operators: ["any"] },
  { ...REMOTE, rollouts: { app: "echo 1" }, rollout_operators: [PUBLIC_KEY] },
  { signed_claims: "enforce", listed_members_only: true, member_keys: { a: PUBLIC_KEY } },
];

const refused: readonly Readonly<Record<string, unknown>>[] = [
  { rollout_operators: [] },
  { rollout_operators: ["any", PUBLIC_KEY] },
  { files_publishers: [] },
  { authority_key: "x" },
  { authority_key: PUBLIC_KEY, listed_members_only: true },
  { node_name: "x".repeat(300) },
  { node_name: "a b", validate_node_names: true },
  { node_name: 5 },
  { nodename: "a" },
  { bind: "127.0.0.1:x" },
  { bind: "999.0.0.1:0" },
  { advertise: "a b" },
  { advertise: "0.0.0.0" },
  { interface: "no-such-interface" },
  { rpc_addr: "a:b:c" },
  { rpc_auth: 5 },
  { http_addr: "127.0.0.1:0", http_token: "x", http_metrics_token: "x" },
  { http_addr: "a:b:c" },
  { tags: { a: 1 } },
  { tags: ["a"] },
  { tags: { a: "x".repeat(600) } },
  { tags: { hs: "x" } },
  { tags: { a: "x" }, tags_file: "FOLDER/tags.json" },
  { tags_file: "FOLDER/bad-tags.json" },
  { tags_file: "FOLDER/folder" },
  { event_handlers: ["bogus=x"] },
  { event_handlers: "x" },
  { event_handlers: ["member-join[role=(]=x"] },
  { user_event_size_limit: 10_000 },
  { query_size_limit: -1 },
  { query_response_size_limit: 1.5 },
  { start_join: ["b c"] },
  { retry_join: ["b c"] },
  { start_join: "a" },
  { retry_interval: "5" },
  { retry_max_attempts: -1 },
  { replay_on_join: "yes" },
  { mdns: { interface: "lo" } },
  { mdns: { interfaces: "lo" } },
  { discover: "x", encrypt_key: KEY, mdns: { disable_ipv4: true, disable_ipv6: true } },
  { snapshot_path: "FOLDER/no/such/folder" },
  { snapshot_path: "FOLDER/folder" },
  { snapshot_path: "FOLDER/text.txt" },
  { snapshot_path: "FOLDER/text.txt/below" },
  { state_file: "FOLDER/no/such/folder" },
  { state_file: "FOLDER/folder" },
  { state_file: "FOLDER/text.txt" },
  { state_file: "FOLDER/same", snapshot_path: "FOLDER/same" },
  { state_file: "FOLDER/x.state", protocol: 2 },
  { detector: "phi", state: false },
  { detector: "cut", state: false },
  { detector: "cut", signed_claims: "observe", identity_file: "FOLDER/id.json" },
  { detector: "raft" },
  { crash_grace: "2m" },
  { host_grace: "50ms" },
  { host_grace: "1s", crash_grace: "0s" },
  { encrypt_key: "AAAA" },
  { encrypt_key: [KEY] },
  { encrypt_key: KEY, keyring_file: "FOLDER/keys.json" },
  { keyring_file: "FOLDER/missing.json" },
  { keyring_file: "FOLDER/no-keys.json" },
  { keyring_file: "FOLDER/bad-key.json" },
  { profile: "fast" },
  { protocol: 1 },
  { protocol: 9 },
  { log_level: "loud" },
  { label: "x".repeat(300) },
];

/** Settings that an agent refuses, the reason, and a flag with which it starts. */
const curable: readonly [Readonly<Record<string, unknown>>, string, [name: string, value: string]][] = [
  [{ bind: "0.0.0.0:0" }, "no key is set", ["bind", "127.0.0.1:0"]],
  [{ advertise: REMOTE.advertise }, "no key is set", ["encrypt", KEY]],
  [{ advertise: REMOTE.advertise }, "no key is set", ["insecure", "true"]],
  [{ rpc_addr: "0.0.0.0:0" }, "other machines can reach", ["rpc-auth", "sesame"]],
  [{ http_addr: "0.0.0.0:0" }, "other machines can reach", ["http-token", "sesame"]],
  [{ http_addr: "0.0.0.0:0", insecure: true }, "other machines can reach", ["http-token", "sesame"]],
  [{ encrypt_key: KEY, devices: true }, "is required for roll-outs", ["rollout-operator", "any"]],
  [{ insecure: true, rollouts: { app: "echo 1" } }, "is required for roll-outs", ["rollout-operator", "any"]],
  [{ listed_members_only: true }, "which is off", ["signed-claims", "enforce"]],
  [{ authority_key: PUBLIC_KEY }, "which is off", ["signed-claims", "observe"]],
];

const write = (settings: Readonly<Record<string, unknown>>) =>
  put("agent.json", JSON.stringify({ ...HERE, ...settings }).replaceAll("FOLDER", folder));

describe("agrees with the agent", () => {
  test.each(accepted)("accepts %j", async (settings) => {
    const path = write(settings);
    expect(await validate([path])).toMatchObject({ problems: [] });
    expect(await startError(path)).toBeUndefined();
  });

  test.each(refused)("refuses %j", async (settings) => {
    const path = write(settings);
    const { problems } = await validate([path]);
    expect(problems).toEqual([expect.stringMatching(/^\S+\/agent\.json:1:\d+: [^\n]+$/)]);
    expect(await startError(path)).toBeDefined();
  });

  test.each(curable)("warns of %j: %s, which %j cures", async (settings, reason, flag) => {
    const path = write(settings);
    const { problems, warnings } = await validate([path]);
    expect(problems).toEqual([]);
    expect(warnings.filter((line) => line.includes("starts only if a flag"))).toEqual([
      expect.stringContaining(reason),
    ]);
    expect(await startError(path)).toContain(reason);
    expect(await startError(path, flag)).toBeUndefined();
  });

  test.each(["", "[]", "null", "{", '{"bind": }', "\u0000", "```json\n{}\n```"])(
    "refuses the text %j",
    async (text) => {
      const path = put("agent.json", text);
      expect((await validate([path])).problems).toEqual([expect.stringContaining(path)]);
      expect(await startError(path)).toBeDefined();
    },
  );
});

test("a problem that a flag can cure hides no other problem", async () => {
  const path = write({ bind: "0.0.0.0", discover: "a..b", snapshot_path: "FOLDER/folder" });
  expect((await validate([path])).problems).toEqual([
    expect.stringContaining("empty DNS labels"),
    expect.stringContaining('"snapshot_path"'),
  ]);
});

test("each problem has its place; flags of the agent's messages become keys", async () => {
  const first = put("first.json", '{\n  "bind": 5,\n  "label": "x",\n  "mdsn": {},\n  "encrypt_key": ["secret"]\n}');
  const second = put("second.json", '{\n  "bind": "x"\n');
  const { problems } = await validate([first, second, join(folder, "third.json")]);
  expect(problems.map((line) => line.replaceAll(`${folder}/`, ""))).toEqual([
    "cannot read third.json: no such file or directory",
    'cannot read second.json:2:14: unexpected end of file: a closing ", ] or } is missing',
    'first.json:2:11: "bind" must be a string, received 5',
    'first.json:4:11: unknown key "mdsn"; did you mean "mdns"?',
    'first.json:5:18: "encrypt_key" must be a string',
  ]);
});

test("the place is that of the setting in the message", async () => {
  const path = put("agent.json", '{\n  "http_addr": "127.0.0.1",\n  "http_token": "a b",\n  "bind": "127.0.0.1"\n}');
  expect((await validate([path])).problems).toEqual([
    expect.stringContaining('agent.json:3:17: "http_token" must contain'),
  ]);
});

test("several problems of valid values, in several files", async () => {
  put("folder/a.json", { bind: "x y", label: "x".repeat(300) });
  put("folder/b.json", { encrypt_key: KEY, keyring_file: "k", rpc_addr: "a:b:c" });
  const { problems } = await validate([join(folder, "folder")]);
  expect(problems.map((line) => line.replaceAll(`${folder}/folder/`, ""))).toEqual([
    'b.json:1:16: Encryption key not allowed while using a keyring: use "encrypt_key" or "keyring_file", not both',
    'b.json:1:93: "rpc_addr" must be HOST:PORT, such as 127.0.0.1:7373, received "a:b:c"',
  ]);
  rmSync(join(folder, "folder/b.json"));
  const later = await validate([join(folder, "folder")]);
  expect(later.problems.map((line) => line.replace(/^.*\//, ""))).toEqual([
    expect.stringMatching(/^a\.json:1:9: "bind" .*, received "x y:7946"/),
    expect.stringMatching(/^a\.json:1:23: "label" .*300 bytes/),
  ]);
});

test("the example in docs/agent/commands.md", async () => {
  const path = put(
    "agent.json",
    '{\n  "node_name": "web-1",\n  "snapshot_pat": "pool.snapshot",\n  "profile": "fast"\n}',
  );
  const { problems } = await validate([path]);
  const page = readFileSync(new URL("../../../../docs/agent/commands.md", import.meta.url), "utf8");
  const output = problems.map((line) => line.replace(`${folder}/`, "")).join("\n");
  expect(page).toContain(`$ hearsay validate agent.json\n${output}\n`);
});

test("warnings do not refuse the configuration", async () => {
  const path = put("agent.json", { ...HERE, rejoin_after_leave: true, statsd_addr: "x", snapshot_path: undefined });
  const empty = join(folder, "none");
  mkdirSync(empty);
  expect(await validate([path, empty])).toEqual({
    problems: [],
    warnings: [
      `${empty}: no *.json files found`,
      expect.stringContaining("without snapshot file"),
      expect.stringContaining('"statsd_addr" has no effect'),
    ],
  });
});

test("the settings of discovery are checked, although nothing is sent", async () => {
  const problemsOf = async (settings: object) =>
    (await validate([put("agent.json", { ...HERE, insecure: true, ...settings })])).problems;
  expect(await problemsOf({ discover: "a..b" })).toEqual([
    expect.stringMatching(/:1:\d+: "discover": .*empty DNS labels, received "a\.\.b"/),
  ]);
  const elsewhere = [expect.stringMatching(/"discover": mdns: "none0" does not exist/)];
  expect(await problemsOf({ discover: "x", mdns: { interface: "none0" } })).toEqual(elsewhere);
  const [own] = Object.keys(networkInterfaces());
  expect(await problemsOf({ discover: "x", interface: own })).toEqual([]);
});
