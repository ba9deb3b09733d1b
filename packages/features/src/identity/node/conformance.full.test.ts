/** Signed claims of nodes in this thread and isolated: see `conformance.full.test.ts`. */

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NodeOptions } from "hearsay/api";
import { afterAll, afterEach, describe, expect, test } from "vitest";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { at, Nodes, outcome, variants } from "../../../../node/src/testing/variants.ts";
import { initIdentity, issueAdmission, issueRevocationText, readExisting } from "./authority.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-identities-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());
  const identityFile = (name: string) => join(folder, `${variant.isolate} ${name}.json`);

  here.each(["observe", "enforce"] as const)("members prove themselves: %s", async (signedClaims) => {
    const options = (name: string) => ({ signedClaims, identityFile: identityFile(name), tags: { role: name } });
    const all = await nodes.pool(["a", "b", "c"], options);
    await until(() => all.every((node) => node.alive().length === 2 && node.alive().every(({ proven }) => proven)));
    const [a, b] = all;
    expect(a.member("b")).toMatchObject({
      tags: { role: "b" },
      reservedTags: { hk: expect.stringMatching(/^.{43}$/) },
    });
    await b.state.set("load", 3);
    await b.counter("jobs").add(2);
    await until(() => a.state.of("b").get("load") === 3 && a.counter("jobs").contribution("b") === 2n);
    await b.setTags({ role: "new" });
    await until(() => a.member("b")?.tags.role === "new");
    expect(await outcome(() => b.setTags({ hk: "x" }))).toBe("BAD_OPTION");
    expect(await outcome(() => b.setTags({ t: "x".repeat(460) }))).toBe("TAGS_TOO_LARGE");
    await b.leave();
    await until(() => a.member("b")?.status === "left");
  });

  here("a node that is not listed is not ready", async () => {
    const a = await nodes.start("a", { signedClaims: "enforce", listedMembersOnly: true });
    const b = await nodes.start("b", { signedClaims: "enforce", seeds: [at(a)] });
    await until(() => b.health().reasons.some(({ code }) => code === "refused"));
    expect(b.health().reasons.map(({ message }) => message)).toContainEqual(expect.stringContaining("not listed"));
    expect([a.health().ready, b.health().ready]).toEqual([true, false]);
  });

  here("a process without the key cannot take the name of a member", async () => {
    const a = await nodes.start("a", { signedClaims: "enforce" });
    const pretender = await nodes.start("b", { signedClaims: "enforce", seeds: [at(a)] });
    await until(() => a.alive().length === 1);
    const key = a.member("b")!.reservedTags.hk!;
    await pretender.close();
    const strict = await nodes.start("c", { signedClaims: "enforce", memberKeys: { b: key } });
    await nodes.start("b", { signedClaims: "enforce", seeds: [at(strict)] });
    await until(() => (strict.stats().drops["claims: other-key"] ?? 0) > 0);
    expect(strict.member("b")).toBeUndefined();
    // The count of a later drop arrives too, although the lone node has no event to report with it.
    const count = strict.stats().drops["claims: other-key"]!;
    await nodes.start("b", { signedClaims: "enforce", seeds: [at(strict)] });
    await until(() => strict.stats().drops["claims: other-key"]! > count);
  });

  here("the authority revokes a key at all members, and for later starts", async () => {
    const authority = identityFile("authority");
    const authorityKey = await initIdentity(authority);
    const options = async (name: string): Promise<NodeOptions> => {
      const file = identityFile(`admitted ${name}`);
      const publicKey = existsSync(file) ? (await readExisting(file)).publicKey : await initIdentity(file);
      const admissionTicket = await issueAdmission(authority, name, publicKey, Date.now() + 3_600_000);
      return { signedClaims: "enforce", identityFile: file, authorityKey, admissionTicket };
    };
    const a = await nodes.start("a", await options("a"));
    const b = await nodes.start("b", { ...(await options("b")), seeds: [at(a)] });
    const c = await nodes.start("c", { ...(await options("c")), seeds: [at(a)] });
    await until(() => [a, b, c].every((node) => node.alive().length === 2));
    const { publicKey } = await c.identity.show();
    expect(await a.identity.show()).toMatchObject({
      name: "a",
      authorityKey,
      revokedKeys: [],
      members: [{ name: "b" }, { name: "c", publicKey, source: "ticket" }],
    });
    await a.identity.revoke(await issueRevocationText(authority, publicKey));
    await until(() => [a, b].every((node) => node.member("c")?.status === "left"));
    expect((await b.identity.show()).revokedKeys).toEqual([publicKey]);
    await Promise.all([a.close(), b.close()]);
    const again = await nodes.start("a", await options("a"));
    expect((await again.identity.show()).revokedKeys).toEqual([publicKey]);
  });

  here("a name that was forgotten belongs to the next key", async () => {
    const a = await nodes.start("a", { signedClaims: "enforce" });
    const b = await nodes.start("b", { signedClaims: "enforce", seeds: [at(a)] });
    await until(() => a.alive().length === 1);
    expect(await outcome(() => a.identity.forget("b"))).toBe("BAD_OPTION");
    await b.close();
    await until(() => a.member("b")?.status === "failed");
    await a.identity.forget("b");
    await nodes.start("b", { signedClaims: "enforce", seeds: [at(a)] });
    await until(() => a.alive().length === 1);
    expect(await outcome(() => a.identity.forget("x"))).toBe("UNKNOWN_MEMBER");
    expect(await outcome(() => a.identity.revoke("x"))).toBe("BAD_OPTION");
    expect(await outcome(() => a.identity.revoke("x".repeat(143)))).toBe("UNSUPPORTED");
    const off = await nodes.start("c");
    expect(await outcome(() => off.identity.show())).toBe("UNSUPPORTED");
  });
});
