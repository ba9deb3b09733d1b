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

test.each(["a,b", " a , b, ", '"a,b"', "'a', 'b',", "a b", "a,\nb\r", "a,,b"])("the list %j", (HEARSAY_SEEDS) => {
  const options = optionsFromEnv({ HEARSAY_SEEDS, HEARSAY_ENCRYPT_KEY: `"${key}"\n`, HEARSAY_NAME: "'web 1' " });
  expect(options).toStrictEqual({ seeds: ["a", "b"], keys: [key], bind: "0.0.0.0:7946-7961", name: "web 1" });
});

test.each(["", " ", '""', "''\r"])("%j means unset", (empty) => {
  const names = ["SEEDS", "ENCRYPT_KEY", "BIND", "ADVERTISE", "NAME"];
  const env = Object.fromEntries(names.map((name) => [`HEARSAY_${name}`, empty]));
  expect(optionsFromEnv(env)).toStrictEqual(optionsFromEnv({}));
});

test.each([
  [{ HEARSAY_SEEDS: "localhost", NODE_ENV: "production" }, "127.0.0.1:7946-7961"],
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
  [{ HEARSAY_ADVERTISE: "10.0.0.1" }, "HEARSAY_ENCRYPT_KEY: is not set"],
  [{ HEARSAY_ENCRYPT_KEY: "secret" }, "HEARSAY_ENCRYPT_KEY[0]: is 4 bytes long"],
  [{ HEARSAY_SEEDS: "web # the service" }, 'HEARSAY_SEEDS[1]: "#"'],
  [{ HEARSAY_NAME: `web HEARSAY_ENCRYPT_KEY=${key}` }, "HEARSAY_NAME: contains another variable"],
  [{ HEARSAY_BIND: "127.0.0.1:7949-7946" }, "HEARSAY_BIND:"],
  [{ HEARSAY_ADVERTISE: "0.0.0.0" }, "HEARSAY_ADVERTISE:"],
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
