import fs, { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { AGENT_SPEC, loadConfig, settingEntries } from "../../test/composed.ts";
import { parseCommand } from "../cli/parse.ts";
import { configWarnings } from "./config.ts";
import { nodeOptions } from "./node-options.ts";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "hearsay-config-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

const put = (name: string, content: unknown) => {
  const path = join(directory, name);
  writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
  return path;
};
const load = async (...argv: string[]) => loadConfig(parseCommand(AGENT_SPEC, argv).flags);
const KEY = Buffer.alloc(32, 1).toString("base64");

test("no settings: Serf's defaults", async () => {
  const { config, keys, warnings } = await load();
  expect(config).toMatchObject({
    bind: "0.0.0.0",
    rpcAddr: "127.0.0.1:7373",
    profile: "lan",
    protocol: 5,
    logLevel: "INFO",
    retryIntervalMs: 30_000,
    broadcastTimeoutMs: 5000,
    enableCompression: true,
  });
  expect([keys, warnings]).toEqual([[], []]);
});

test("process 1 with event handlers is warned of zombies", async () => {
  const { config } = await load("-event-handler=x");
  expect(configWarnings(config)).toEqual([]);
  using _ = vi.spyOn(process, "pid", "get").mockReturnValue(1);
  expect(configWarnings(config)).toEqual([expect.stringContaining("docker run --init")]);
  expect(configWarnings((await load()).config)).toEqual([]);
});

describe("replicated state", () => {
  test("on by default, off by a flag or a file, with its file and its detector", async () => {
    expect((await load()).config).toMatchObject({ state: true, stateFile: undefined, detector: "swim" });
    const off = put("off.json", { state: false });
    expect((await load("-config-file", off)).config.state).toBe(false);
    expect((await load("-config-file", off, "-state")).config.state).toBe(true);
    expect((await load("-state=false")).config.state).toBe(false);
    const on = put("on.json", { state_file: "s.bin", detector: "phi" });
    expect((await load("-config-file", on)).config).toMatchObject({ stateFile: "s.bin", detector: "phi" });
    expect((await load("-config-file", on, "-state-file=t.bin", "-detector=swim")).config).toMatchObject({
      stateFile: "t.bin",
      detector: "swim",
    });
  });

  test("contradictory and invalid settings", async () => {
    const { config, warnings } = await load("-state=false", "-state-file=s");
    expect(warnings).toEqual([expect.stringContaining("the state file is neither read nor written")]);
    const silent = () => {};
    const logger = { trace: silent, debug: silent, info: silent, warn: silent, error: silent };
    expect(nodeOptions(config, { keys: [], tags: {}, bind: "127.0.0.1:0" }, logger)).not.toHaveProperty("stateFile");
    await expect(load("-state=false", "-detector=phi")).rejects.toThrow("remove -state=false");
    await expect(load("-state=false", "-detector=cut")).rejects.toThrow("remove -state=false");
    await expect(load("-detector=raft")).rejects.toThrow(
      "-detector: Unknown detector: raft. It must be swim, phi or cut",
    );
    await expect(load("-state=maybe")).rejects.toThrow("-state is a boolean flag");
    await expect(load("-config-file", put("x.json", { state: "no" }))).rejects.toThrow('"state" must be true or false');
  });
});

describe("merging", () => {
  test("later values win, lists are appended, tags are merged, switches stay on, flags come last", async () => {
    const a = put("a.json", {
      node_name: "a",
      tags: { role: "web", dc: "east" },
      start_join: ["1.1.1.1"],
      retry_join: ["2.2.2.2"],
      leave_on_terminate: true,
      Profile: "WAN",
      retry_interval: "1m",
    });
    const b = put("b.json", {
      node_name: "b",
      tags: { role: "db" },
      start_join: ["3.3.3.3"],
      leave_on_terminate: false,
      enable_compression: false,
    });
    const { config } = await load("-config-file", a, "-config-file", b, "-node", "c", "-join=4.4.4.4", "-tag", "x=1");
    expect(config).toMatchObject({
      nodeName: "c",
      tags: { role: "db", dc: "east", x: "1" },
      startJoin: ["1.1.1.1", "3.3.3.3", "4.4.4.4"],
      retryJoin: ["2.2.2.2"],
      leaveOnTerminate: true,
      profile: "wan",
      retryIntervalMs: 60_000,
      enableCompression: false,
    });
  });

  test("a directory counts as its *.json files in byte order", async () => {
    const sub = join(directory, "conf.d");
    mkdirSync(sub);
    mkdirSync(join(sub, "x.json"));
    writeFileSync(join(sub, "b.json"), '{"node_name": "b"}');
    writeFileSync(join(sub, "B.json"), '{"node_name": "B", "bind": "10.0.0.1"}');
    writeFileSync(join(sub, "z.txt"), "not JSON");
    const last = put("last.json", { node_name: "last" });
    expect((await load("-config-dir", sub)).config).toMatchObject({ nodeName: "b", bind: "10.0.0.1" });
    expect((await load("-config-dir", sub, "-config-file", last)).config.nodeName).toBe("last");
    expect((await load("-config-file", last, "-config-dir", sub)).config.nodeName).toBe("b");
  });

  test("role is a tag; times below the minimum are raised", async () => {
    const { config } = await load("-role=web", "-retry-interval=1ms", "-broadcast-timeout=1ms");
    expect(config).toMatchObject({ tags: { role: "web" }, retryIntervalMs: 1000, broadcastTimeoutMs: 1000 });
  });

  test("times above the limit of Node's timers are lowered", async () => {
    const { config } = await load("-retry-interval=1000h", "-broadcast-timeout=1000h");
    expect(config).toMatchObject({ retryIntervalMs: 2 ** 31 - 1, broadcastTimeoutMs: 2 ** 31 - 1 });
  });

  test.each([
    ...(["node_name", "bind", "advertise", "rpc_addr", "profile", "log_level", "log_format", "encrypt_key"] as const),
    ...([
      "retry_interval",
      "broadcast_timeout",
      "reconnect_interval",
      "reconnect_timeout",
      "tombstone_timeout",
    ] as const),
  ])("%s: empty, it says nothing", async (key) => {
    expect((await load("-config-file", put("a.json", { [key]: "" }))).config).toEqual((await load()).config);
  });

  test("null is ignored for every key", async () => {
    const keys = new Set(settingEntries.map(([, { key }]) => key.split(".")[0]!));
    const nothing = { ...Object.fromEntries([...keys].map((key) => [key, null])), mdns: { disable_ipv4: null } };
    expect((await load("-config-file", put("a.json", nothing))).config).toEqual((await load()).config);
  });

  test("-disable-compression=false does not override a file that disables compression", async () => {
    const file = put("a.json", { enable_compression: false });
    const { config } = await load("-config-file", file, "-disable-compression=false");
    expect(config.enableCompression).toBe(false);
  });

  test.each([2, 3, 4, 5])("protocol %d", async (protocol) => {
    expect((await load("-config-file", put("a.json", { protocol }))).config.protocol).toBe(protocol);
  });

  test("an empty interface for multicast DNS says nothing, too", async () => {
    expect((await load("-config-file", put("a.json", { mdns: { interface: "" } }))).config).toEqual(
      (await load()).config,
    );
  });

  test("an empty value does not replace an earlier one; protocol 0 means the default, a null tag is empty", async () => {
    const kept = { rpc_auth: "token", label: "l", snapshot_path: "s", tags_file: "t", query_size_limit: 9 };
    const a = put("a.json", { node_name: "a", bind: "10.0.0.1", protocol: 4, retry_interval: "1m", ...kept });
    const empty = { rpc_auth: "", label: "", snapshot_path: "", tags_file: "", query_size_limit: 0 };
    const b = put("b.json", { node_name: "", bind: "", protocol: 0, retry_interval: "", tags: { x: null }, ...empty });
    const flags = ["-node=", "-profile=", "-advertise=", "-protocol=0"];
    const { config } = await load("-config-file", a, "-config-file", b, ...flags);
    expect(config).toMatchObject({ nodeName: "a", bind: "10.0.0.1", protocol: 4, retryIntervalMs: 60_000 });
    expect(config).toMatchObject({ rpcAuth: "token", label: "l", snapshotPath: "s", tagsFile: "t", querySizeLimit: 9 });
    expect([config.advertise, config.tags]).toEqual([undefined, { x: "" }]);
    // An empty key probably means that a secret is missing.
    await expect(load("-encrypt=")).rejects.toThrow("Invalid encryption key");
  });

  test("event handlers are appended, mDNS settings merge, limits of 0 leave the default", async () => {
    const a = put("a.json", {
      event_handlers: ["a", "member-join=b"],
      mdns: { interface: "eth0", disable_ipv4: true },
      user_event_size_limit: 0,
      query_size_limit: 2000,
      disable_coordinates: true,
      snapshot_path: "x",
    });
    const b = put("b.json", { event_handlers: null, mdns: { Disable_IPv4: false, interface: "eth1" }, discover: "c" });
    const flags = ["-event-handler=user:x=c", "-iface=lo", "-tags-file=t", "-rejoin", "-snapshot=y", "-keyring-file="];
    const { config, warnings } = await load("-config-file", a, "-config-file", b, ...flags);
    expect(config.eventHandlers.map(({ text }) => text)).toEqual(["a", "member-join=b", "user:x=c"]);
    expect(config).toMatchObject({
      mdnsInterface: "eth1",
      mdnsDisableIpv4: true,
      mdnsDisableIpv6: false,
      userEventSizeLimit: undefined,
      querySizeLimit: 2000,
      queryResponseSizeLimit: undefined,
      disableCoordinates: true,
      disableNameResolution: false,
      discover: "c",
      interfaceName: "lo",
      tagsFile: "t",
      snapshotPath: "y",
      rejoinAfterLeave: true,
      keyringFile: undefined,
    });
    expect(warnings).toEqual([]);
    expect((await load("-mdns-iface=eth2", "-mdns-disable-ipv6", "-discover=c")).config).toMatchObject({
      mdnsInterface: "eth2",
      mdnsDisableIpv4: false,
      mdnsDisableIpv6: true,
    });
  });

  test("each setting without effect gives a warning", async () => {
    const file = put("a.json", {
      enable_syslog: true,
      syslog_facility: "LOCAL0",
      statsd_addr: "x:1",
      statsite_addr: "",
      rejoin_after_leave: true,
    });
    const expected = [
      expect.stringMatching(/^'RejoinAfterLeave' enabled without snapshot file/),
      expect.stringMatching(/^logging to syslog is not supported: .*logger -t serf/),
      expect.stringMatching(/^"statsd_addr" has no effect: .*hearsay info/),
      '"syslog_facility" has no effect in Hearsay: remove it',
    ];
    expect((await load("-config-file", file)).warnings).toEqual(expected);
    expect((await load("-syslog")).warnings).toEqual(expected.slice(1, 2));
  });
});

describe("keys", () => {
  test("one key from a flag or several from a file, but not both", async () => {
    expect((await load("-encrypt", KEY)).keys).toEqual([KEY]);
    const second = Buffer.alloc(16, 2).toString("base64");
    const file = put("keyring.json", [KEY, second]);
    expect((await load("-keyring-file", file)).keys).toEqual([KEY, second]);
    await expect(load("-keyring-file", file, "-encrypt", KEY)).rejects.toThrow("not allowed while using a keyring");
  });
  test.each([
    ["[]", "contains no keys"],
    ["{}", "must contain a JSON array"],
    // The output of `hearsay keygen`.
    [`${KEY}\n`, 'must contain a JSON array of keys, such as ["KEY"]'],
    ["nonsense", "keyring.json:1:1: keys and strings must be in double quotes"],
    [
      '["AAAA"]',
      "keyring.json:1:2: key 1 must be 16, 24 or 32 bytes long, received 3 bytes after decoding base64; generate a key with: hearsay keygen",
    ],
  ])("keyring %s", async (content, message) => {
    await expect(load("-keyring-file", put("keyring.json", content))).rejects.toThrow(message);
  });
  test("a key has 16, 24 or 32 bytes", async () => {
    const key = (length: number) => Buffer.alloc(length, 1).toString("base64");
    for (const length of [16, 24, 32]) expect((await load("-encrypt", key(length))).keys).toEqual([key(length)]);
    for (const length of [15, 17, 31, 33]) {
      const problem = `-encrypt: Invalid encryption key: key size must be 16, 24 or 32 bytes, not ${length}; generate one with "hearsay keygen"`;
      await expect(load("-encrypt", key(length))).rejects.toThrow(problem);
    }
  });
  test("errors do not show a wrong key", async () => {
    await expect(load("-encrypt", "c2VjcmV0")).rejects.toThrow(/^(?!.*c2VjcmV0)/);
  });
});

test("errors do not quote an invalid file", async () => {
  const message = async (text: string) => {
    try {
      await load("-config-file", put("broken.json", text));
    } catch (error) {
      return (error as Error).message;
    }
    return "";
  };
  expect(await message("hunter2")).toMatch(/broken\.json:1:1: keys and strings must be in double quotes: "text"$/);
  expect(await message('{"rpc_auth": "hunter2"; "x": 1}')).toMatch(/:1:23: unexpected character$/);
});

describe("refused, with one line that names the position", () => {
  test.each([
    [{ node_nmae: "x" }, 'unknown key "node_nmae"; did you mean "node_name"?'],
    // Two of four letters differ from "role": too many for a suggestion.
    [{ code: "x" }, /unknown key "code"$/],
    [{ node_name: 7 }, '"node_name" must be a string, received 7'],
    [{ tags: ["x"] }, '"tags" must be an object of strings'],
    [{ tags: "" }, '"tags" must be an object of strings'],
    [{ leave_on_terminate: "" }, '"leave_on_terminate" must be true or false'],
    [{ tags: { a: 1 } }, '"tags": "a" must be a string, received 1'],
    [{ start_join: "x" }, '"start_join" must be an array of strings'],
    [{ leave_on_terminate: "yes" }, '"leave_on_terminate" must be true or false'],
    [{ retry_interval: "5" }, '"retry_interval" must be a duration such as "30s"'],
    [{ retry_max_attempts: -1 }, '"retry_max_attempts" must be 0 or more'],
    [{ profile: "x" }, "Unknown profile: x"],
    [{ log_level: "zz" }, "Invalid log level: zz. Valid log levels are: [TRACE DEBUG INFO WARN ERR]"],
    [{ protocol: 9 }, "Protocol version '9' too high. Must be in range: [2, 5]"],
    [{ protocol: 1 }, "Protocol version '1' too low"],
    [{ encrypt_key: "!" }, "Invalid encryption key"],
    [[], "must contain a JSON object"],
    [{ event_handlers: "x" }, '"event_handlers" must be an array of strings'],
    [{ event_handlers: ["bogus=x"] }, "\"event_handlers\": Invalid event script: Event 'bogus' invoking 'x'"],
    [{ event_handlers: ["member-join[x]=y"] }, "is not a valid tag filter"],
    [{ mdns: [] }, '"mdns" must be an object'],
    [{ mdns: { iface: "x" } }, '"mdns": unknown key "iface"'],
    [{ mdns: { disable_ipv4: "x" } }, '"disable_ipv4" must be true or false'],
    [{ user_event_size_limit: -1 }, '"user_event_size_limit" must be 0 or more'],
    [{ statsd_addr: 1 }, '"statsd_addr" must be a string'],
  ])("%j", async (content, message) => {
    const file = put("a.json", content);
    await expect(load("-config-file", file)).rejects.toThrow(message);
    await expect(load("-config-file", file)).rejects.toThrow(file);
  });
  test("contradictory settings", async () => {
    await expect(load("-mdns-iface=eth0")).rejects.toThrow("mDNS interface specified without enabling mDNS discovery");
    await expect(load("-discover=x", "-mdns-disable-ipv4", "-mdns-disable-ipv6")).rejects.toThrow(
      "both IPv4 and IPv6 are disabled",
    );
    await expect(load("-event-handler=user:a,member-x=y")).rejects.toThrow(
      "-event-handler: Invalid event script: Event 'member-x' invoking 'y'",
    );
  });
  test.each([
    ["ENOENT", "no such file or directory"],
    ["EACCES", "permission denied"],
    ["EISDIR", "it is a directory"],
    ["ENOTDIR", "it is not a directory"],
    ["EIO", "the system's words"],
  ])("a file that cannot be read: %s", async (code, words) => {
    const stat = vi.spyOn(fs, "statSync").mockImplementation(() => {
      throw Object.assign(new Error("the system's words"), { code });
    });
    syncBuiltinESMExports();
    const message = await load("-config-file=x.json").catch((error: Error) => error.message);
    stat.mockRestore();
    syncBuiltinESMExports();
    expect(message).toBe(`cannot read x.json: ${words}`);
  });
  test("missing files, and files that are not JSON", async () => {
    await expect(load("-config-file", join(directory, "none.json"))).rejects.toThrow("no such file or directory");
    await expect(load("-config-file", put("a.json", "{"))).rejects.toThrow("a.json:1:2: unexpected end of file");
  });
});

describe("wrong files", () => {
  const errorOf = (content: unknown) =>
    load(`-config-file=${put("wrong.json", content)}`).then(
      () => "",
      (error: Error) => error.message.replace(directory, ""),
    );

  test("a file may have 1 MiB", async () => {
    expect(await errorOf("{}".padEnd(1 << 20))).toBe("");
    expect(await errorOf("{}".padEnd((1 << 20) + 1))).toMatch(/wrong.json.* larger than 1 MiB/);
  });

  test.each([
    '{"event_handlers": ["a"], "event_handlers": ["b"]}',
    '{"event_handlers": ["a"], "Event_Handlers": ["b"]}',
    '{"mdns": {"interface": "a", "INTERFACE": "b"}}',
    '{"tags": {"role": "a", "role": "b"}}',
  ])("%s repeats a key", async (content) => {
    expect(await errorOf(content)).toMatch(/wrong.json:1:\d+: .*write each key once$/);
  });

  test("no error quotes a long text whole", async () => {
    const long = "x".repeat(2000);
    const values = [long, [`${long}=${long}`], [long, 1], { [long]: [long] }];
    const keys = new Set([long, ...settingEntries.map(([, { key }]) => key.split(".")[0]!)]);
    // An error names the whole path of a file that it could not read.
    keys.delete("keyring_file");
    for (const key of keys)
      for (const value of values) expect((await errorOf({ [key]: value })).length, key).toBeLessThan(400);
  });
});
