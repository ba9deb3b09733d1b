import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createNode } from "hearsay";
import { optionsFromEnv } from "hearsay/app";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { loopback } from "../../../../tests/loopback.ts";

const key = Buffer.alloc(32, 1).toString("base64");
const warnings: unknown[] = [];
vi.spyOn(process, "emitWarning").mockImplementation((_, options) => void warnings.push(options?.code));

test("a container warns only without seeds", () => {
  optionsFromEnv({ container: "podman", HEARSAY_SEEDS: "127.0.0.1" });
  expect(warnings).toEqual([]);
  optionsFromEnv({ container: "podman" });
  expect(warnings).toEqual(["HEARSAY_CONTAINER_ALONE"]);
});

function warningsOf(env: Record<string, string>): unknown[] {
  warnings.length = 0;
  optionsFromEnv({ HEARSAY_SEEDS: "127.0.0.1", ...env });
  return warnings;
}

test("production demands a key or HEARSAY_INSECURE, also on loopback", () => {
  expect(warningsOf({ NODE_ENV: "production", HEARSAY_ENCRYPT_KEY: key })).toEqual([]);
  expect(warningsOf({ NODE_ENV: "production", HEARSAY_INSECURE: "true" })).toEqual([]);
  expect(() => warningsOf({ NODE_ENV: "production" })).toThrow(
    /^HEARSAY_ENCRYPT_KEY: is not set, and NODE_ENV is production; .*hearsay keygen.*HEARSAY_INSECURE=true/,
  );
});

test.each(["true", "1", '"TRUE"'])("HEARSAY_INSECURE=%s allows any address without a key", (HEARSAY_INSECURE) => {
  const options = optionsFromEnv({ HEARSAY_SEEDS: "10.0.0.1", HEARSAY_INSECURE });
  expect(options).toStrictEqual({ seeds: ["10.0.0.1"], bind: "0.0.0.0:7946-7961", insecure: true });
});

test.each(["false", "0", ""])("with HEARSAY_INSECURE=%s, the error names the three remedies", (HEARSAY_INSECURE) => {
  expect(() => optionsFromEnv({ HEARSAY_SEEDS: "10.0.0.1", HEARSAY_INSECURE })).toThrow(
    /10.0.0.1 is not a loopback address; set a key .*only loopback addresses.*HEARSAY_INSECURE=true/,
  );
});

test.each([
  ["SEED", "SEEDS"],
  ["seeds", "SEEDS"],
  ["KEYS", "ENCRYPT_KEY"],
  ["ENCRYPTION_KEY", "ENCRYPT_KEY"],
  ["BIND_ADDR", "BIND"],
  ["NODE_NAME", "NAME"],
])("HEARSAY_%s resembles %s, and its value stays secret", (given, meant) => {
  expect(warningsOf({ [`HEARSAY_${given}`]: key })).toEqual(["HEARSAY_BAD_VARIABLE"]);
  const [message] = vi.mocked(process.emitWarning).mock.lastCall!;
  expect(message).toBe(`ignoring unknown variable HEARSAY_${given}; did you mean HEARSAY_${meant}?`);
});

test.each(["RPC_ADDR", "FILE", "VERSION", "ROLLOUT_NAME", "PORT", "NAME_SERVICE_HOST"])(
  "HEARSAY_%s is no mistake",
  (name) => {
    expect(warningsOf({ [`HEARSAY_${name}`]: "1", HEARSAY_ENCRYPT_KEY: "" })).toEqual([]);
  },
);

test.each([`\${HOSTNAME}`, "web-$HOSTNAME", "$(POD_NAME)", "%COMPUTERNAME%", "{{.Task.Name}}"])(
  "the name %s warns",
  (HEARSAY_NAME) => {
    expect(warningsOf({ HEARSAY_NAME })).toEqual(["HEARSAY_BAD_VARIABLE"]);
  },
);

test("the variables for tests give a node no seeds", () => {
  expect(optionsFromEnv({ HEARSAY_BIND: "127.0.0.1:0", HEARSAY_SEEDS: "" })).toEqual({
    seeds: [],
    bind: "127.0.0.1:0",
  });
});

test.each(["a,b", " a , b, ", '"a,b"', "'a', 'b',", "a b", "a,\nb\r", "a,,b"])("the list %j", (HEARSAY_SEEDS) => {
  const options = optionsFromEnv({ HEARSAY_SEEDS, HEARSAY_ENCRYPT_KEY: `"${key}"\n`, HEARSAY_NAME: "'web 1' " });
  expect(options).toStrictEqual({ seeds: ["a", "b"], keys: [key], bind: "0.0.0.0:7946-7961", name: "web 1" });
});

test.each(["", " ", '""', "''\r"])("%j means unset", (empty) => {
  const names = ["SEEDS", "ENCRYPT_KEY", "INSECURE", "BIND", "ADVERTISE", "NAME"];
  const env = Object.fromEntries(names.map((name) => [`HEARSAY_${name}`, empty]));
  expect(optionsFromEnv(env)).toStrictEqual(optionsFromEnv({}));
});

test.each([
  [{ HEARSAY_SEEDS: "localhost" }, "127.0.0.1:7946-7961"],
  [{ HEARSAY_SEEDS: "[::1]:7946" }, "[::1]:7946-7961"],
  [{ " \nHEARSAY_SEEDS": "127.0.0.2" }, "127.0.0.2:7946-7961"],
  [{ HEARSAY_BIND: "127.0.0.1:0" }, "127.0.0.1:0"],
])("%j binds loopback, and needs no key", (env, bind) => {
  expect(optionsFromEnv(env).bind).toBe(bind);
});

test.each([
  [{ NODE_ENV: "production", HEARSAY_SEEDS: " ,", HEARSAY_ENCRYPT_KEY: key }, "HEARSAY_SEEDS: is not set"],
  [{ HEARSAY_SEEDS: "127.0.0.1,10.0.0.2" }, "HEARSAY_ENCRYPT_KEY: is not set"],
  [{ HEARSAY_SEEDS: "127.example" }, "HEARSAY_ENCRYPT_KEY: is not set"],
  [{ HEARSAY_SEEDS: "127.0.0.1", HEARSAY_BIND: ":7946-7961" }, "HEARSAY_ENCRYPT_KEY: is not set"],
  [{ HEARSAY_SEEDS: "10.0.0.2", HEARSAY_BIND: "127.0.0.1" }, "HEARSAY_ENCRYPT_KEY: is not set"],
  [{ HEARSAY_INSECURE: "no" }, 'HEARSAY_INSECURE must be true, false, 1 or 0, received "no"'],
  [{ HEARSAY_ADVERTISE: "10.0.0.1" }, "HEARSAY_ENCRYPT_KEY: is not set"],
  [
    { HEARSAY_ENCRYPT_KEY: "secret" },
    "HEARSAY_ENCRYPT_KEY[0] must be 16, 24 or 32 bytes long, received 4 bytes after decoding base64; generate a key with: hearsay keygen",
  ],
  [{ HEARSAY_SEEDS: "web # the service" }, 'HEARSAY_SEEDS[1] must be an IP address or a host name, received "#"'],
  ...['["10.0.0.1:7946", "10.0.0.2:7946"]', "[web]", "[db:7946]", "[[::1]:7946]", "(a b)"].map(
    (HEARSAY_SEEDS): [Record<string, string>, string] => [{ HEARSAY_SEEDS }, "separate the addresses by commas"],
  ),
  [{ HEARSAY_NAME: `web HEARSAY_ENCRYPT_KEY=${key}` }, "HEARSAY_NAME contains another variable"],
  [{ HEARSAY_BIND: "127.0.0.1:7949-7946" }, "HEARSAY_BIND must"],
  [{ HEARSAY_ADVERTISE: "0.0.0.0" }, "HEARSAY_ADVERTISE must"],
])("%j is refused", (env, message) => {
  expect(() => optionsFromEnv(env)).toThrow(message);
});

describe("without variables", () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-projects-"));
  afterAll(() => rmSync(folder, { recursive: true }));
  for (const file of [
    "a/package.json",
    "a/web.js",
    "a/jobs/job.js",
    "b/package.json",
    "b/node_modules/tool/package.json",
  ]) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), "{}");
  }

  function optionsOf(script: string, cwd: string) {
    using _argv = vi.spyOn(process, "argv", "get").mockReturnValue(["node", join(folder, script)]);
    using _cwd = vi.spyOn(process, "cwd").mockReturnValue(join(folder, cwd));
    return optionsFromEnv({});
  }

  test("the options depend only on the project", () => {
    const options = optionsOf("a/web.js", "a");
    expect(optionsOf("a/jobs/job.js", "b")).toEqual(options);
    expect(optionsOf("b/node_modules/tool", "a/jobs")).toEqual(options);
    expect(optionsOf("b", "a").label).not.toBe(options.label);
  });

  test("projects that share their range with each other and with a web server become ready, and stay apart", async () => {
    const stranger = createServer().listen(20_000, loopback);
    onTestFinished(() => void stranger.close());
    await once(stranger, "listening");
    const bind = `${loopback}:20000-20031`;
    const nodes = [];
    for (const name of ["a1", "b1", "a2", "b2"]) {
      const node = await createNode({ ...optionsOf(name[0]!, ""), name, bind, seeds: [bind] });
      onTestFinished(() => node.close());
      await node.ready();
      nodes.push(node);
    }
    expect(nodes.slice(2).map((node) => node.alive().map(({ name }) => name))).toEqual([["a1"], ["b1"]]);
  });
});
