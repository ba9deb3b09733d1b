/** Who can use an agent by default, and the settings and variables that change it. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { temporaryHome } from "../../../node/src/testing/temporary-home.ts";
import { validate } from "../../test/composed.ts";
import { agent, cli, endAgents, failure, ok, type RunningAgent, settings, signal } from "../../test/running-agents.ts";
import { createClient } from "../http/client/client.ts";

const [KEY, OTHER_KEY] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64")) as [string, string];
const REMEDIES = /no key is set; .*HEARSAY_ENCRYPT_KEY, use .*loopback address.*, or set -insecure/;
const HERE = ["-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0"];

let home: string;
beforeEach(() => {
  home = temporaryHome();
  settings.env = {};
});
afterEach(endAgents);

const at = ({ rpc }: RunningAgent) => `-rpc-addr=${rpc}`;
const urlOf = ({ out }: RunningAgent) => /HTTP API at (\S+)/.exec(out)![1]!;

function configFile(content: object): string {
  const file = join(home, "agent.json");
  writeFileSync(file, JSON.stringify(content));
  return file;
}

describe("without a key", () => {
  test("the default address is refused with the three remedies", async () => {
    const line = await failure("agent", ...HERE, "-bind=0.0.0.0:0");
    expect(line).toContain("Failed to start the agent: -bind: 0.0.0.0");
    expect(line).toMatch(REMEDIES);
  });

  test.each([
    ["advertise", "10.0.0.1"],
    ["start_join", ["10.0.0.1"]],
    ["retry_join", ["pool.example"]],
    ["retry_join_wan", ["10.0.0.1"]],
    ["discover", "shop"],
  ])("%s beyond loopback needs a key, which a flag may supply", async (key, value) => {
    const warning = `"${key}".* no key is set; .*HEARSAY_ENCRYPT_KEY.*"insecure".*starts only if a flag`;
    const found = await validate([configFile({ bind: "127.0.0.1", tags: { zone: "a" }, [key]: value })]);
    expect(found).toEqual({ problems: [], warnings: [expect.stringMatching(warning)] });
  });

  test("validate names the keys of the file, reads the variables, and creates no secret", async () => {
    const file = configFile({ bind: "0.0.0.0" });
    expect((await validate([file])).warnings).toEqual([expect.stringMatching(/:1:\d+: "bind": .*or set "insecure"/)]);
    for (const env of [{ HEARSAY_INSECURE: "1" }, { HEARSAY_ENCRYPT_KEY: KEY }])
      expect(await validate([file], env)).toEqual({ problems: [], warnings: [] });
    expect(existsSync(join(home, ".hearsay"))).toBe(false);
  });

  test("neither a join nor a reload leads beyond loopback", async () => {
    const running = await agent(`-config-file=${configFile({})}`);
    expect(running.out).toContain("Encrypted: true (only this account can join)");
    // No loopback address, but it could lead only to this agent.
    const address = running.gossip.replace("127.0.0.1", "0.0.0.0");
    expect(await failure("join", at(running), address)).toMatch(REMEDIES);
    configFile({ retry_join: [address] });
    signal("SIGHUP");
    await expect.poll(() => running.out).toMatch(/not reloaded: -retry-join: 0.0.0.0.* or set -insecure/);
  });

  test("an agent of another account cannot join, and learns the remedies", async () => {
    const { gossip } = await agent("-node=a");
    temporaryHome();
    const line = await failure("agent", ...HERE, "-node=b", `-join=${gossip}`);
    expect(line).toMatch(/same key in HEARSAY_ENCRYPT_KEY, or set -insecure/);
  });
});

describe("the RPC", () => {
  test("admits the agent's account, and another account only with the token", async () => {
    const running = await agent("-node=a");
    expect(await ok("members", at(running))).toMatch(/^a /);
    const token = (await ok("token", "rpc")).trim();
    expect(running.out).not.toContain("refused");
    const otherHome = temporaryHome();
    expect(await failure("members", at(running))).toMatch(/Authentication required; .*HEARSAY_RPC_AUTH/);
    expect(running.out).toMatch(/WARN.*refused the command "members.*: no token; .*"hearsay token rpc"/);
    expect(await ok("members", at(running), `-rpc-auth=${token}`)).toMatch(/^a /);
    expect(readdirSync(otherHome)).toEqual([]);
  });

  test("a handler's command reaches its own agent, and an agent without a token", async () => {
    const [own, other] = [await agent("-node=a"), await agent("-node=b", "-insecure")];
    settings.env = { SERF_RPC_AUTH: (await ok("token", "rpc")).trim() };
    expect(await ok("members", at(own))).toMatch(/^a /);
    expect(await ok("members", at(other))).toMatch(/^b /);
    expect(own.out + other.out).not.toContain("refused");
  });

  test("uses HEARSAY_RPC_AUTH instead of the account's token", async () => {
    settings.env = { HEARSAY_RPC_AUTH: "sesame" };
    const running = await agent();
    await ok("members", at(running));
    settings.env = {};
    expect(await failure("members", at(running))).toContain("Authentication required");
  });

  test.each(["0.0.0.0:0", ":0", "[::]:0"])("at %s demands a token of its own", async (address) => {
    expect(await failure("agent", ...HERE, `-rpc-addr=${address}`)).toMatch(/other machines .*"rpc_auth".*-insecure/);
  });

  test("an unusable home is one line with the remedies, and is not needed with secrets of the agent's own", async () => {
    vi.stubEnv("HOME", configFile({}));
    expect(await failure("agent", ...HERE)).toMatch(/secret file .*set HOME .*rpc_auth.* or set -insecure$/);
    expect(await failure("token", "http")).toContain("secret file");
    settings.env = { HEARSAY_RPC_AUTH: "sesame", HEARSAY_ENCRYPT_KEY: KEY };
    const running = await agent();
    await ok("members", at(running));
    settings.env = {};
    expect(await failure("members", at(running))).toMatch(/Authentication required; .*HEARSAY_RPC_AUTH/);
  });

  test("a command names a damaged secret file", async () => {
    const running = await agent();
    writeFileSync(join(home, ".hearsay", "secret"), "");
    expect(await failure("members", at(running))).toMatch(/secret file .* is damaged; .*, or set HEARSAY_RPC_AUTH/);
  });
});

describe("insecure", () => {
  test.each([
    ["flag", () => ["-insecure"], {}],
    ["key", () => [`-config-file=${configFile({ insecure: true })}`], {}],
    ["variable", () => [], { HEARSAY_INSECURE: "true" }],
  ])("as a %s: no encryption, no RPC token and no secret file", async (_, flags, env) => {
    settings.env = env;
    const running = await agent(...flags());
    expect(running.out).toContain("Encrypted: false");
    await ok("members", at(running));
    expect(existsSync(join(home, ".hearsay"))).toBe(false);
  });

  test("the flag overrides the variable, and a wrong value is refused", async () => {
    settings.env = { HEARSAY_INSECURE: "1" };
    expect((await agent("-insecure=false")).out).toContain("Encrypted: true");
    settings.env = { HEARSAY_INSECURE: "yes" };
    expect(await failure("agent", ...HERE)).toBe('==> HEARSAY_INSECURE must be true, false, 1 or 0, received "yes"');
  });
});

test("the HTTP API needs the account's token also with -insecure, and the log names the command, not the token", async () => {
  const running = await agent("-node=a", "-insecure", "-http-addr=127.0.0.1:0");
  const token = (await ok("token", "http")).trim();
  expect(running.out).toContain('"hearsay token http"');
  expect(running.out).not.toContain(token);
  const statusWith = async (sent: string) =>
    (await fetch(`${urlOf(running)}/v1/self`, { headers: { authorization: `Bearer ${sent}` } })).status;
  expect([await statusWith(token), await statusWith((await ok("token", "rpc")).trim())]).toEqual([200, 401]);
  expect(await createClient(urlOf(running)).request("GET /v1/self")).toMatchObject({ name: "a" });
  expect(await failure("token", "gossip")).toContain('must be rpc or http, received "gossip"');
});

describe("HEARSAY_ENCRYPT_KEY", () => {
  test("gives the agent its keys, the first as the primary key", async () => {
    settings.env = { HEARSAY_ENCRYPT_KEY: `${KEY}, ${OTHER_KEY}` };
    const running = await agent("-encrypt-verify-incoming=false");
    const { keys, primaryKeys } = JSON.parse(await ok("keys", "-list", "-format=json", at(running)));
    expect([keys, primaryKeys]).toEqual([{ [KEY]: 1, [OTHER_KEY]: 1 }, { [KEY]: 1 }]);
    expect(running.out).not.toContain("has no effect");
  });

  test.each([
    [KEY, false],
    [OTHER_KEY, true],
  ])("yields to a setting, with a warning if the keys differ", async (key, warns) => {
    settings.env = { HEARSAY_ENCRYPT_KEY: key };
    const running = await agent(`-encrypt=${KEY}`);
    expect(await ok("keys", "-list", at(running))).not.toContain(OTHER_KEY);
    expect(/WARN.*HEARSAY_ENCRYPT_KEY has a key that the agent does not use/.test(running.out)).toBe(warns);
  });

  test("is refused with insecure, at the start and by validate", async () => {
    const remedies = /HEARSAY_ENCRYPT_KEY and .* unset HEARSAY_ENCRYPT_KEY; otherwise remove .insecure.*"encrypt_key"$/;
    settings.env = { HEARSAY_ENCRYPT_KEY: KEY };
    expect(await failure("agent", ...HERE, "-insecure")).toMatch(remedies);
    const { problems } = await validate([configFile({ insecure: true })], settings.env);
    expect(problems).toEqual([expect.stringMatching(remedies)]);
    settings.env = { HEARSAY_ENCRYPT_KEY: KEY, HEARSAY_INSECURE: "1" };
    expect(await failure("agent", ...HERE)).toMatch(remedies);
  });

  test.each([{ encrypt_verify_incoming: false }, { encrypt_verify_outgoing: false }, { encrypt_key: KEY }])(
    "is accepted with insecure and %j",
    async (content) => {
      settings.env = { HEARSAY_ENCRYPT_KEY: KEY };
      const file = configFile({ insecure: true, ...content });
      expect((await validate([file], settings.env)).problems).toEqual([]);
      expect((await agent(`-config-file=${file}`)).out).toContain("Encrypted: true");
    },
  );

  test("with insecure and without verifying, links plain and encrypted members", async () => {
    const plain = await agent("-node=a", "-insecure");
    settings.env = { HEARSAY_ENCRYPT_KEY: KEY };
    const unverified = ["-encrypt-verify-incoming=false", "-encrypt-verify-outgoing=false"];
    const between = await agent("-node=b", "-insecure", ...unverified, `-join=${plain.gossip}`);
    const encrypted = await agent("-node=c", `-join=${between.gossip}`);
    expect(await ok("members", at(encrypted))).toMatch(/^a .*\nb .*\nc /);
  });

  test("is refused if it is no key, and is not quoted", async () => {
    settings.env = { HEARSAY_ENCRYPT_KEY: "sesame" };
    expect(await failure("agent", ...HERE)).toMatch(/^==> HEARSAY_ENCRYPT_KEY: Invalid encryption key(?!.*sesame)/);
  });

  test("is hidden from handlers and roll-out commands, which get the RPC token", async () => {
    vi.stubEnv("HEARSAY_ENCRYPT_KEY", KEY);
    settings.env = { HEARSAY_ENCRYPT_KEY: KEY };
    const show = (name: string) => `echo "$SERF_RPC_AUTH,$HEARSAY_ENCRYPT_KEY" > ${join(home, name)}; echo 1`;
    const running = await agent(
      `-event-handler=user=${show("handler")}`,
      `-rollout=app=${show("rollout")}`,
      "-rollout-operator=any",
    );
    await cli("event", at(running), "-coalesce=false", "show").code;
    const token = (await ok("token", "rpc")).trim();
    for (const name of ["handler", "rollout"])
      await expect.poll(() => readFileSync(join(home, name), "utf8")).toBe(`${token},\n`);
  });
});

test("keys reads a key from standard input", async () => {
  const running = await agent(`-encrypt=${KEY}`);
  using stdin = vi.spyOn(process, "stdin", "get").mockReturnValue(Readable.from([`${OTHER_KEY}\n`]) as never);
  await ok("keys", "-install=-", at(running));
  expect(await ok("keys", "-list", at(running))).toContain(OTHER_KEY);
  stdin.mockReturnValue(Readable.from([]) as never);
  expect(await failure("keys", "-use=-", at(running))).toContain("standard input, which is empty");
});
