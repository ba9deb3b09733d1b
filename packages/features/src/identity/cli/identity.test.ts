import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test } from "vitest";
import { agent, endAgents, failure, ok } from "../../../../agent/test/running-agents.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-identity-cli-"));
afterEach(endAgents);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("identity files and tickets", async () => {
  const [authority, member] = [join(folder, "authority.json"), join(folder, "member.json")];
  const key = await ok("identity", "init", member);
  expect(key).toMatch(/^[A-Za-z0-9_-]{43}\n$/);
  expect(await ok("identity", "show", member)).toBe(key);
  expect(await failure("identity", "init", member)).toContain("already exists");
  expect(await failure("identity", "issue", `-authority=${authority}`, "a", key.trim())).toContain("does not exist");
  await ok("identity", "init", authority);
  const ticket = await ok("identity", "issue", `-authority=${authority}`, "-valid=1h", "a", key.trim());
  expect(Buffer.from(ticket, "base64url")).toHaveLength(70);
  expect(await failure("identity", "issue", `-authority=${authority}`, "a", "x")).toContain(
    "is not a valid public key",
  );
  expect(await failure("identity", "issue", `-authority=${authority}`, "-valid=x", "a", key.trim())).toContain(
    "-valid",
  );
});

test("a key is revoked on one agent, and its member leaves the others", async () => {
  const authority = join(folder, "pool.json");
  const authorityKey = (await ok("identity", "init", authority)).trim();
  const start = async (name: string, ...flags: string[]) => {
    const [file, config] = [join(folder, `${name}.key`), join(folder, `${name}.config`)];
    const key = (await ok("identity", "init", file)).trim();
    const ticket = (await ok("identity", "issue", `-authority=${authority}`, name, key)).trim();
    const settings = { signed_claims: "enforce", identity_file: file, authority_key: authorityKey };
    writeFileSync(config, JSON.stringify({ ...settings, admission_ticket: ticket }));
    return Object.assign(await agent(`-node=${name}`, `-config-file=${config}`, ...flags), { key });
  };
  const a = await start("a");
  const b = await start("b", `-join=${a.gossip}`);
  const c = await start("c", `-join=${a.gossip}`);
  const at = (one: typeof a) => `-rpc-addr=${one.rpc}`;
  const aliveAt = async (one: typeof a) => (await ok("alive", at(one))).split("\n").length - 1;
  await expect.poll(() => aliveAt(b)).toBe(2);
  expect(await ok("identity", "show", at(a))).toMatch(
    new RegExp(
      `^name +a\npublic key +${a.key}\n.*\nauthority +${authorityKey}\n\nb  ${b.key}  ticket valid until `,
      "s",
    ),
  );
  const revocation = await ok("identity", "revoke", "-print", `-authority=${authority}`, c.key);
  await ok("identity", "revoke", at(a), revocation.trim());
  await expect.poll(() => aliveAt(b)).toBe(1);
  await expect
    .poll(async () => JSON.parse(await ok("identity", "show", at(b), "-format=json")))
    .toMatchObject({
      name: "b",
      publicKey: b.key,
      revokedKeys: [c.key],
      members: [{ name: "a", publicKey: a.key, source: "ticket" }],
    });
  await expect.poll(() => b.out).toContain(`[WARN] serf: the authority has revoked the key ${c.key} of c`);
  expect(await ok("why", at(a), "c")).toContain("the authority has revoked its key");
  expect(await failure("identity", "forget", at(a), `-authority=${authority}`, "b")).toContain("is still alive");
  expect(await failure("identity", "revoke", at(a), b.key)).toContain("-authority is required");
});
