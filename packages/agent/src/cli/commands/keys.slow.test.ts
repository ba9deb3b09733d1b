/** `hearsay keys`: a complete key rotation, and errors of single members. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkKeys } from "@hearsay/node/keys/encryption-key";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { CliStand, MEMBERS } from "../../../test/cli.ts";
import { AGENT_SPEC, loadConfig } from "../../../test/composed.ts";
import { parseCommand } from "../parse.ts";

const OLD = "HvY8ubRZMgafUOWvrOadwOckVa1wN3QWAo46FVKbVN8=";
const NEW = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open(MEMBERS.map((member) => ({ ...member, keys: [OLD] })));
});
afterEach(() => stand[Symbol.asyncDispose]());

const installed = async () => (await stand.node.keys.list()).keys;

const ASKING = "==> Asking all members for installed keys...\n";
const GATHERED = "==> Keys gathered, listing cluster keys...\n\n";

test("list", async () => {
  expect(await stand.ok("keys", "-list")).toBe(`${ASKING}${GATHERED}${OLD}  [2/2]\n`);
  expect(JSON.parse(await stand.ok("keys", "-list", "-format=json"))).toEqual({
    keys: { [OLD]: 2 },
    primaryKeys: { [OLD]: 2 },
    members: 2,
    responses: 2,
    failures: 0,
    messages: {},
    silent: [],
    error: null,
  });
});

test("changes reach the agent, in Serf's words", async () => {
  expect(await stand.ok("keys", `-install=${NEW}`)).toBe(
    "==> Installing key on all members...\n==> Successfully installed key!\n",
  );
  expect(await stand.ok("keys", "-use", NEW)).toBe(
    "==> Changing primary key on all members...\n==> Successfully changed primary key!\n",
  );
  expect(await stand.ok("keys", "--remove", OLD)).toBe(
    "==> Removing key on all members...\n==> Successfully removed key!\n",
  );
  expect(await installed()).toEqual({ [NEW]: 2 });
});

test("a failed member is named, and the change succeeds", async () => {
  const result = { ...(await stand.node.keys.list()), failed: ["db-1"] };
  for (const call of ["install", "list"] as const) vi.spyOn(stand.node.keys, call).mockResolvedValue(result);
  expect(await stand.run(["keys", "-install", NEW])).toMatchObject({
    code: 0,
    err: "missed:  db-1  has failed, and needs the pool's current keys to rejoin\n",
  });
  expect(JSON.parse((await stand.run(["keys", "-list", "-format=json"])).out).failed).toEqual(["db-1"]);
});

test.each([
  ["a line end", `${NEW}\n`],
  ["spaces", ` ${NEW} `],
  ["the URL-safe alphabet", NEW.replaceAll("+", "-").replaceAll("/", "_")],
  ["no padding", NEW.replace("=", "")],
])("a key with %s is the same key in a flag, a file, an option and over RPC", async (_, written) => {
  const key = Buffer.from(NEW, "base64");
  await stand.ok("keys", "-install", written);
  expect(await installed()).toEqual({ [OLD]: 2, [NEW]: 2 });
  const load = async (...argv: string[]) => (await loadConfig(parseCommand(AGENT_SPEC, argv).flags)).keys;
  const folder = mkdtempSync(join(tmpdir(), "hearsay-key-"));
  try {
    const put = (name: string, content: unknown) => {
      writeFileSync(join(folder, name), JSON.stringify(content));
      return join(folder, name);
    };
    const ways = [
      await load("-encrypt", written),
      await load("-config-file", put("agent.json", { encrypt_key: written })),
      await load("-keyring-file", put("keyring.json", [written])),
    ];
    // The node must accept the key as it accepts the option `keys`.
    expect(ways.map((keys) => checkKeys("keys", keys))).toEqual(ways.map(() => [Uint8Array.from(key)]));
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("members that refuse are named", async () => {
  const { code, out, err } = await stand.run(["keys", "-remove", OLD]);
  expect([code, out]).toEqual([1, "==> Removing key on all members...\n"]);
  expect(err).toBe(
    [
      "failed:  n1  removing the primary key is not allowed",
      "failed:  n2  removing the primary key is not allowed",
      "Error removing key: 2/2 nodes reported failure\n",
    ].join("\n"),
  );
});

test("one member that refuses", async () => {
  // n2 has no keys, and n1 talks to it in plain text.
  await using mixed = await CliStand.open([
    { name: "n1", keys: [OLD], verifyIncoming: false, verifyOutgoing: false },
    "n2",
  ]);
  expect(await mixed.fails("keys", `-install=${NEW}`)).toBe(
    "1 failed:  n2  No keyring to modify (encryption not enabled)\nError installing key: 1/2 nodes reported failure\n",
  );
});

test("a Serf agent reports no primary keys", async () => {
  const list = stand.node.keys.list.bind(stand.node.keys);
  vi.spyOn(stand.node.keys, "list").mockImplementation(async () => ({ ...(await list()), primaryKeys: {} }));
  expect(JSON.parse(await stand.ok("keys", "-list", "-format=json"))).toMatchObject({ primaryKeys: null, members: 2 });
});

test("silent members are named, and the keys of the others are listed", async () => {
  const longTimeouts = { keys: [OLD], config: { suspicionMult: 200 } };
  await using stand = await CliStand.open(["n1", "n2"].map((name) => ({ ...longTimeouts, name })));
  stand.pool.silence("n2");
  expect(await stand.fails("keys", "-install", NEW)).toBe(
    "1 silent:  n2  no answer\nError installing key: 1/2 nodes reported success\n",
  );
  const { code, out, err } = await stand.run(["keys", "-list"]);
  expect(code).toBe(1);
  expect(out).toContain(`${OLD}  [1/2]\n`);
  expect(out).not.toContain("gathered");
  expect(err).toBe("silent:  n2  no answer\nFailed to gather member keys: 1/2 nodes reported success\n");
  expect(JSON.parse((await stand.run(["keys", "-list", "-format=json"])).out)).toMatchObject({
    members: 2,
    responses: 1,
    silent: ["n2"],
    error: "1/2 nodes reported success",
  });
});

test("a pool without encryption", async () => {
  await using plain = await CliStand.open();
  expect(await plain.fails("keys", "-list")).toContain("Failed to gather member keys: 2/2 nodes reported failure");
});

test("the keys of all zones", async () => {
  const counts = { ok: true, error: "", nodes: 2, responses: 2, errors: 0, messages: {}, silent: [] };
  const of = (zone: string, changes: object = {}) => ({
    ...counts,
    keys: { [OLD]: 2, [NEW]: 2 },
    primaryKeys: { [OLD]: 2 },
    zone,
    ...changes,
  });
  const all = { ...of("", { zone: undefined, nodes: 4, responses: 4 }), zones: [of("eu"), of("us")] };
  const install = vi.spyOn(stand.node.keys, "install").mockResolvedValue(all);
  expect(await stand.ok("keys", "-scope=all", "-install", NEW)).toBe(
    "==> Installing key on all members of all zones...\neu  [2/2]\nus  [2/2]\n==> Successfully installed key!\n",
  );
  expect(install.mock.calls[0]![1]).toMatchObject({ scope: "all" });

  const error = "complete in eu; not complete in us (1/2 nodes reported failure), as (not begun)";
  const failed = of("us", { ok: false, error: "1/2 nodes reported failure", errors: 1, messages: { b: "disk full" } });
  const nothing = { nodes: 0, responses: 0, keys: {}, primaryKeys: {} };
  const zones = [of("eu"), failed, of("as", { ...nothing, ok: false, error: "not begun" })];
  install.mockResolvedValue({ ...all, ok: false, error, errors: 1, messages: { "b.us": "disk full" }, zones });
  const { code, out, err } = await stand.run(["keys", "-scope=all", "-install", NEW]);
  expect([code, out]).toEqual([
    1,
    "==> Installing key on all members of all zones...\neu  [2/2]\nus  [1/2]  1/2 nodes reported failure\nas         not begun\n",
  ]);
  expect(err).toBe(`failed:  b.us  disk full\nError installing key: ${error}\n`);

  const lacking = [of("eu"), of("us", { keys: { [OLD]: 2, [NEW]: 1 } })];
  vi.spyOn(stand.node.keys, "list").mockResolvedValue({ ...all, keys: { [OLD]: 4, [NEW]: 3 }, zones: lacking });
  expect(await stand.ok("keys", "-scope=all", "-list")).toContain(`\n${OLD}  [4/4]\n${NEW}  [3/4]  us 1/2\n`);
  expect(JSON.parse(await stand.ok("keys", "-scope=all", "-list", "-format=json")).zones).toMatchObject([
    { zone: "eu", keys: { [NEW]: 2 }, members: 2, error: null },
    { zone: "us", keys: { [NEW]: 1 } },
  ]);
  expect(await stand.fails("keys", "-scope=region", "-list")).toContain("1 -scope must be zone or all");
});

test("refused", async () => {
  expect(await stand.fails("keys")).toContain("1 One of -install=KEY, -use=KEY, -remove=KEY or -list is required");
  expect(await stand.fails("keys", "-install=")).toContain(
    "1 One of -install=KEY, -use=KEY, -remove=KEY or -list is required",
  );
  expect(await stand.fails("keys", "-list", "-use", NEW)).toContain("1 Only one of -install, -use, -remove, or -list");
  expect(await stand.fails("keys", "-install", "a", "-use", "b")).toContain("1 Only one of");
  expect(await stand.fails("keys", "-use", NEW, "-format=json")).toContain("1 -format=json requires -list");
  expect(await stand.fails("keys", "-install", "abc")).toMatch(/^1 Error installing key: illegal base64 data/);
});

test("remarks of members, and members that a Serf agent does not name", async () => {
  const result = {
    ok: true,
    error: "",
    nodes: 2,
    responses: 2,
    errors: 0,
    messages: { n2: "it was there" },
    silent: [],
  };
  const install = vi.spyOn(stand.node.keys, "install").mockResolvedValue({ ...result, keys: {}, primaryKeys: {} });
  expect(await stand.run(["keys", "-install", NEW])).toMatchObject({ code: 0, err: "note:  n2  it was there\n" });
  const missing = { ok: false, error: "1/2 nodes reported success", responses: 1, messages: {} };
  install.mockResolvedValue({ ...result, ...missing, keys: {}, primaryKeys: {} });
  expect(await stand.fails("keys", "-install", NEW)).toBe(
    '1 Error installing key: 1/2 nodes reported success; run "hearsay reachability" to find unresponsive members\n',
  );
  const refused = { ok: false, error: "1/2 nodes reported failure", responses: 1, errors: 1, messages: { n2: "no" } };
  install.mockResolvedValue({ ...result, ...refused, keys: {}, primaryKeys: {} });
  expect(await stand.fails("keys", "-install", NEW)).toBe(
    "1 failed:  n2  no\nError installing key: 1/2 nodes reported failure\n",
  );
});

test("a list and a removal say that the count of devices is incomplete", async () => {
  await using gateway = await CliStand.open([{ name: "n1", keys: [NEW, OLD], devices: true }]);
  const reason = "no device has checked in with a live gateway";
  expect(await gateway.run(["keys", "-list"])).toMatchObject({
    code: 0,
    out: expect.stringContaining(`${OLD}  [1/1]  devices: 0 or more\n`),
    err: `The device count is incomplete: ${reason}\n`,
  });
  expect(await gateway.run(["keys", `-remove=${OLD}`])).toMatchObject({
    code: 0,
    err: expect.stringMatching(`^Warning: 0 devices last used the removed key, but the count is incomplete: ${reason}`),
  });
});

test("a removal is refused while the pool's gateway is gone, unless it is forced", async () => {
  const keys = [NEW, OLD];
  await using site = await CliStand.open([
    { name: "n1", keys },
    { name: "gateway", keys, devices: true },
  ]);
  const { world } = site.pool;
  await world.until(world.nodes[1]!.leave());
  expect(await site.run(["keys", `-remove=${OLD}`])).toMatchObject({
    code: 1,
    err: expect.stringContaining("no key was removed: devices may still use this key (no gateway is alive)"),
  });
  expect((await site.run(["keys", "-list", "-force"])).err).toContain("-force requires -remove");
  expect((await site.run(["keys", `-remove=${OLD}`, "-force"])).code).toBe(0);
  expect((await site.node.keys.list()).keys).toEqual({ [NEW]: 1 });
});
