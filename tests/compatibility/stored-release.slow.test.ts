/**
 * Later versions must open all files of a release. `write-samples.mjs` made each `stored-X.Y.Z.tar.gz` with the build of that release: a
 * gateway in a region completed a signed roll-out with one device.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readDevice } from "@hearsay/fleet/devices/node/device-file";
import { stateFiles } from "@hearsay/fleet/rollouts/node/devices/state-files";
import { Attempts } from "@hearsay/fleet/rollouts/node/members/attempts";
import { Guard } from "@hearsay/fleet/rollouts/node/model/guard";
import { realDisk } from "@hearsay/node/disk/disk";
import { systemPlatform } from "@hearsay/node/platform/platform";
import { Scheduler, systemTime } from "@hearsay/node/time/scheduler";
import { createNode, createNodeOn } from "hearsay/node";
import { beforeEach, describe, expect, test } from "vitest";
import { readTagsFile } from "../../packages/agent/src/config/tags-file.ts";
import { FakeRecords } from "../../packages/fleet/src/rollouts/node/testing/fake-records.ts";
import { openSnapshot } from "../../packages/node/src/snapshot/snapshot.ts";
import { archiveOf, samples } from "./samples.ts";

const bind = "127.0.0.1:0";
let folder: string;
let keys: Record<"authorityKey" | "publicKey" | "lostKey", string>;
const path = (name: string) => join(folder, name);

describe.each(samples)("$version", ({ version, writtenAt, port, devicePort }) => {
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "hearsay-"));
    execFileSync("tar", ["-xzf", "-"], { cwd: folder, input: archiveOf(version) });
    keys = JSON.parse(readFileSync(path("public-keys.json"), "utf8"));
    return () => rmSync(folder, { recursive: true, force: true });
  });

  test.each([0, 3650])("a node starts with all its data and without a warning, %i days later", async (days) => {
    const { authorityKey, publicKey, lostKey } = keys;
    const aheadMs = Date.parse(writtenAt) + days * 86_400_000 - Date.now();
    const scheduler = new Scheduler({ ...systemTime, wallNow: () => Date.now() + aheadMs });
    const warnings: string[] = [];
    const [ignore, warn] = [() => {}, (_: object, line: string) => void warnings.push(line)];
    await using node = await createNodeOn(
      { ...systemPlatform(), scheduler },
      {
        name: "stored",
        profile: "local",
        bind,
        tags: { zone: "west" },
        levels: { bind, region: "eu" },
        keyringFile: path("keyring"),
        snapshotPath: path("snapshot"),
        stateFile: path("state"),
        signedClaims: "observe",
        identityFile: path("identity"),
        authorityKey,
        files: { folder: path("files") },
        devices: true,
        rolloutOperators: [publicKey],
        logger: { trace: ignore, debug: ignore, info: ignore, warn, error: warn },
      },
    );
    for (const scope of ["zone", "region", "all"] as const) {
      expect(node.shared.entries("config/", { scope })).toMatchObject([
        { key: "config/a", value: { scope, text: "é" } },
      ]);
      expect(node.counter("visits", { scope }).value()).toBe(7n);
    }
    expect(node.counter("errors").value()).toBe(-1n);
    const [first, second] = [Buffer.alloc(32, 1).toString("base64"), Buffer.alloc(16, 2).toString("base64")];
    expect(await node.keys.list()).toMatchObject({ keys: { [first]: 1, [second]: 1 }, primaryKeys: { [first]: 1 } });
    expect(await node.identity.show()).toMatchObject({ publicKey, revokedKeys: [lostKey] });
    expect(await node.files()).toMatchObject([
      { name: "app", version: "2", state: "complete", pinned: true, publicKey },
    ]);
    expect(readFileSync((await node.fetchFile("app")).path!, "utf8")).toBe("image 2\n");
    expect(await node.rollouts.status("app")).toMatchObject({ version: "2", phase: "complete" });
    expect([warnings, readdirSync(folder).filter((name) => name.includes("damaged"))]).toEqual([[], []]);
  });

  test("the snapshot and the tags file", async () => {
    const snapshot = await openSnapshot(path("snapshot"), { rejoinAfterLeave: false });
    const { members, clocks, seenEvents } = snapshot.restored;
    await snapshot.close();
    expect(members).toEqual([{ name: "stored", address: "127.0.0.1", port }]);
    expect(clocks).toMatchObject({ eventTime: 1, queryTime: 1 });
    expect([...seenEvents!.hashes.keys()]).toEqual([1]);
    expect(await readTagsFile(path("tags"))).toEqual({ role: "web", note: 'a "quoted" é' });
  });

  test.each(["state.signed-rollouts", "state.signed-device-rollouts", "device/signed-rollouts.state"])(
    "the plan in %s has a valid signature, and matches the member's attempt",
    async (file) => {
      const context = { disk: realDisk, logger: undefined, operators: () => [keys.publicKey] };
      const { plan, marks } = (await new Guard({ ...context, path: path(file) }).load()).obey("app", undefined)!;
      const fresh = new Guard({ ...context, path: undefined });
      expect(fresh.obey("app", { plan, marks, commands: {} })?.plan).toMatchObject({ version: "2", from: "1" });
      const records = new FakeRecords().join("stored");
      const attempts = new Attempts("app", { ...context, self: "stored", records, stateFile: path("state") });
      await attempts.load();
      expect(attempts.last(plan)).toEqual({ version: "2", before: "1", failures: 0 });
    },
  );

  // A started device would contact the stored port, which may belong to another program.
  test("the folder of a device", async () => {
    const peers = [{ endpoint: { address: "127.0.0.1", port } }];
    expect(await readDevice(path("device"), 0, realDisk)).toMatchObject({ name: "meter", port: devicePort, peers });
    const report = { version: "2", target: "2", health: "healthy", before: "1" };
    expect(await stateFiles(path("device"), realDisk).load("app")).toMatchObject({ report, failures: 0, waits: 0 });
    await using node = await createNode({ name: "meter", bind, files: { folder: path("device") } });
    const files = await node.files();
    expect(files).toMatchObject([{ name: "app", version: "2", state: "complete", publicKey: keys.publicKey }]);
    expect(readFileSync(files[0]!.path!, "utf8")).toBe("image 2\n");
  });
});
