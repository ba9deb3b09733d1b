/** The rollback of docs/production/upgrading.md: the last release opens the files of this version, and this version opens them again. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type NodeOptions } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { releasedLibrary } from "../../scripts/released.mjs";
import { sampleValues } from "../../tests/compatibility/sample-values.mjs";

test("a node without peers keeps its data on the way to the last release and back", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-way-back-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = (name: string) => join(folder, name);
  writeFileSync(path("keyring"), JSON.stringify([Buffer.alloc(32, 1).toString("base64")]));
  writeFileSync(path("notes"), "some notes");
  const warnings: string[] = [];
  const [ignore, warn] = [() => {}, (_: object, message: string) => void warnings.push(message)];
  const options: NodeOptions = {
    name: "a",
    bind: "127.0.0.1:0",
    profile: "local",
    stateFile: path("state"),
    snapshotPath: path("snapshot"),
    keyringFile: path("keyring"),
    files: { folder: path("files") },
    signedClaims: "enforce",
    identityFile: path("identity"),
    logger: { trace: ignore, debug: ignore, info: ignore, warn, error: warn },
  };

  await using first = await createNode(options);
  await first.shared.set("colour", "blue");
  await first.shared.set("values", sampleValues);
  await first.counter("visits").add(100);
  await first.counter("visits").delete();
  await first.counter("visits").add(5);
  await first.counter("recent").add(2, { ttl: 3_600_000 });
  await Promise.all([new Promise((resolve) => first.once("user-event", resolve)), first.userEvent("deploy")]);
  expect((await first.keys.install(Buffer.alloc(32, 2))).ok).toBe(true);
  const { publicKey } = await first.identity.show();
  await first.publishFile(path("notes"));
  await first.close();
  // The change of the keyring is logged as a warning.
  warnings.length = 0;

  for (const [i, create] of [(await releasedLibrary()).createNode, createNode].entries()) {
    await using node = await create(options);
    expect(node.shared.get("colour")).toBe("blue");
    expect(node.shared.get("values")).toStrictEqual(sampleValues);
    expect(node.counter("visits").value()).toBe(5n + BigInt(i));
    expect(node.counter("recent").value()).toBe(2n);
    await node.counter("visits").add(1);
    expect(node.stats().eventTime).toBeGreaterThan(1);
    expect(Object.keys((await node.keys.list()).keys)).toHaveLength(2);
    expect((await node.identity.show()).publicKey).toBe(publicKey);
    expect(readFileSync((await node.fetchFile("notes")).path!, "utf8")).toBe("some notes");
  }
  expect(warnings).toEqual([]);
});
