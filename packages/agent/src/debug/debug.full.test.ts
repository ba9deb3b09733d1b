/** `hearsay debug` with a real agent: the content of the archive, and that it has no secrets. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test } from "vitest";
import { agent, cli, endAgents, failure, ok, signal } from "../../test/running-agents.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-debug-"));
afterEach(endAgents);
afterAll(() => rmSync(folder, { recursive: true }));

/** Every secret of the test contains this. */
const MARK = "Geheim7";

test("the archive has what a bug report needs, and no secret", async () => {
  const key = Buffer.from(`${MARK}${"x".repeat(32 - MARK.length)}`).toString("base64");
  const config = join(folder, "agent.json");
  const write = (settings: object) => writeFileSync(config, JSON.stringify(settings));
  write({
    encrypt_key: key,
    rpc_auth: `token-${MARK}`,
    http_token: `http-${MARK}`,
    tags: { role: `tag-${MARK}` },
    event_handlers: [
      `user:deploy=echo output-${MARK}`,
      `user:deploy=echo reason-${MARK}; exit 3`,
      `member-join[role=${MARK}]=true`,
      `query:ask=echo answer-${MARK}`,
    ],
  });
  const a = await agent("-node=a", "-config-file", config);
  const access = [`-rpc-addr=${a.rpc}`, `-rpc-auth=token-${MARK}`];
  await ok("state", "set", ...access, "-shared", "note", `value-${MARK}`);
  await ok("state", "set", ...access, "note", `own-${MARK}`);
  await ok("event", ...access, "deploy", `payload-${MARK}`);
  await ok("query", ...access, "-timeout=300ms", "ask", `question-${MARK}`);
  await ok("channel", "publish", ...access, "news", `message-${MARK}`);
  await expect.poll(() => a.out).toContain("exit status 3");
  write({ event_handlers: `wrong kind ${MARK}` });
  signal("SIGHUP");
  await expect.poll(() => a.out).toContain("configuration not reloaded");

  const path = join(folder, "report.tar.gz");
  expect(await ok("debug", `-out=${path}`, ...access)).toMatch(/^Wrote \S+report\.tar\.gz\. It contains /);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(await failure("debug", `-out=${path}`, ...access)).toContain("the file already exists");

  execFileSync("tar", ["-xzf", path, "-C", folder]);
  const unpacked = join(folder, readdirSync(folder).find((name) => name.startsWith("hearsay-debug-"))!);
  const files = Object.fromEntries(
    readdirSync(unpacked).map((name) => [name, readFileSync(join(unpacked, name), "utf8")]),
  );
  const read = (name: string) => JSON.parse(files[`${name}.json`]!);
  expect(read("process")).toMatchObject({ node: process.version, eventLoopDelayMs: { mean: expect.any(Number) } });
  expect(read("health")).toMatchObject({ live: true, ready: true });
  expect(read("members")).toMatchObject([{ name: "a", tags: { role: "[removed]" }, status: "alive" }]);
  expect(read("evidence")).toHaveProperty("a");
  expect(read("stats").serf.members).toBe("1");
  expect(files["metrics.txt"]).toMatch(/^hearsay_\w+.* \d/m);
  expect(read("config")).toMatchObject({
    node_name: "a",
    profile: "local",
    encrypt_key: "[removed]",
    rpc_auth: "[removed]",
    event_handlers: expect.arrayContaining(["user:deploy=[removed]", "member-join=[removed]"]),
  });
  expect(files["log.txt"]).toContain("Received event: user-event: deploy");
  expect(files["log.txt"]).toMatch(/Error invoking script '\[removed\]': exit status 3\n/);
  for (const [name, text] of Object.entries(files)) {
    expect(text, name).not.toContain(MARK);
    expect(text, name).not.toContain(key);
  }
});

test("no agent, and a folder that does not exist", async () => {
  const a = await agent("-node=a");
  const missing = join(folder, "no", "such", "file");
  expect(await failure("debug", `-rpc-addr=${a.rpc}`, `-out=${missing}`)).toBe(
    `cannot write ${missing}: no such file or directory`,
  );
  signal("SIGTERM");
  await a.code;
  expect(await cli("debug", `-rpc-addr=${a.rpc}`).code).toBe(1);
});
