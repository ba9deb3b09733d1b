import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { expect, test } from "vitest";
import type { DeviceState } from "../../protocol/device-part.ts";
import { stateFiles } from "./state-files.ts";

test("a device finds its state again, and a damaged one counts as none", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-state-files-"));
  try {
    const files = stateFiles(folder, realDisk);
    const state: DeviceState = { report: { version: "2", target: "3", health: "applying" }, failures: 2, waits: 1 };
    expect(await files.load("app")).toBeUndefined();
    await files.save("app", state);
    expect([await stateFiles(folder, realDisk).load("app"), await files.load("other")]).toEqual([state, undefined]);
    expect(readdirSync(folder)).toEqual(["rollout-app.state"]);
    const damaged = ['{"report":', "null", "[]", { ...state, failures: -1 }, { ...state, waits: 0.5 }, { failures: 0 }];
    for (const content of damaged) {
      const text = typeof content === "string" ? content : JSON.stringify(content);
      writeFileSync(join(folder, "rollout-app.state"), text);
      expect(await files.load("app"), text).toBeUndefined();
    }
    // The disk fails: the device must not begin again as if it had never installed anything.
    await expect(stateFiles(join(folder, "rollout-app.state"), realDisk).load("app")).rejects.toThrow("ENOTDIR");
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  const nowhere = stateFiles(undefined, realDisk);
  await nowhere.save("app", { report: { version: "1", health: "healthy" }, failures: 0, waits: 0 });
  expect(await nowhere.load("app")).toBeUndefined();
});
