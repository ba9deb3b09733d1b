import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { mergeConfig, readConfigFile } from "../../test/composed.ts";
import { secretsOf } from "../debug/without-secrets.ts";
import { parseHandlerSpec } from "./handler-spec.ts";
import { REMOVED, shownConfig } from "./shown-config.ts";

test("a configuration is shown in the form of its files", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-config-"));
  try {
    const config = mergeConfig([
      { nodeName: "a", discover: "c", mdnsInterface: "eth0", mdnsDisableIpv6: true, retryIntervalMs: 5000 },
    ]);
    const file = join(folder, "shown.json");
    writeFileSync(file, JSON.stringify(shownConfig(config)));
    const { layer, problems } = readConfigFile(file);
    expect(problems).toEqual([]);
    expect(mergeConfig([layer])).toEqual(config);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("keys, tokens, tag values and commands are not shown", () => {
  const config = mergeConfig([
    {
      encryptKey: "SECRET-key",
      rpcAuth: "SECRET-auth",
      httpToken: "SECRET-token",
      tags: { role: "SECRET-tag" },
      eventHandlers: [parseHandlerSpec("user:deploy=SECRET-handler")],
      rollouts: { app: "SECRET-rollout" },
    },
  ]);
  const shown = shownConfig(config);
  expect(JSON.stringify(shown)).not.toContain("SECRET");
  expect(shown).toMatchObject({
    tags: { role: REMOVED },
    event_handlers: [`user:deploy=${REMOVED}`],
    rollouts: { app: REMOVED },
  });
  // Log lines of a debug report can quote all of them but tag values, which are not secret everywhere.
  const quoted = ["SECRET-key", "SECRET-auth", "SECRET-token", "SECRET-handler", "SECRET-rollout"];
  expect([...secretsOf(config)].sort()).toEqual(quoted.sort());
});
