/** Staged roll-outs: arguments, reports and phases, for both kinds of node. `tests/rollouts/stages.full.test.ts` has their course in virtual time. */

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { Nodes, outcome, variants } from "../../../../node/src/testing/variants.ts";
import type { RolloutOptions, RolloutStartOptions } from "./model/rollout-api.ts";

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("a part reports its version until it is closed", async () => {
    const node = await nodes.start("a");
    const apply = vi.fn();
    const report = () => node.state.get("rollout/app");
    const part = await node.rollout("app", { version: "1", apply });
    expect([part.name, part.version, report()]).toEqual(["app", "1", { version: "1", health: "healthy" }]);
    expect(await outcome(() => node.rollout("app", { version: "1", apply }))).toBe("ALREADY_OPEN");
    part.close();
    part.close();
    await expect.poll(report).toBeUndefined();

    const stop = new AbortController();
    const isHealthy = () => Promise.reject(new Error("no disk"));
    await node.rollout("app", { version: "2", apply, isHealthy, signal: stop.signal });
    await expect.poll(report).toEqual({ version: "2", health: "unhealthy", problem: "no disk" });
    stop.abort();
    await expect.poll(report).toBeUndefined();
    expect(apply).not.toHaveBeenCalled();
  });

  here("a member with a state file remembers its attempts beside that file", async () => {
    const folder = mkdtempSync(join(tmpdir(), "hearsay-rollouts-"));
    const stateFile = join(folder, "state");
    // What it reads there is no file.
    mkdirSync(`${stateFile}.rollout-app`);
    const { logger, lines } = recordingLogger();
    const node = await nodes.start("a", { stateFile, logger });
    await node.rollout("app", { version: "1", apply() {} });
    const warning = `roll-out of app: ${stateFile}.rollout-app cannot be read: the path is a directory, not a file`;
    expect(lines).toContainEqual({ level: "warn", fields: expect.anything(), message: warning });
    await nodes.close();
    rmSync(folder, { recursive: true });
  });

  here("the phases of a roll-out", async () => {
    const node = await nodes.start("a");
    const { rollouts } = node;
    const phase = async () => (await rollouts.status("app"))?.phase;
    expect([await phase(), await rollouts.names()]).toEqual([undefined, []]);
    expect(await outcome(() => rollouts.stop("app"))).toBe("ROLLOUT");
    expect(await outcome(() => rollouts.start("app", "2"))).toBe("ROLLOUT");
    await node.rollout("app", { version: "1", apply() {} });
    await rollouts.start("app", "2", { stages: [0.5, 1], forMs: 60_000 });
    expect(await rollouts.status("app")).toMatchObject({
      name: "app",
      version: "2",
      from: "1",
      phase: "running",
      stages: [0.5, 1],
      healthy: 0.99,
      forMs: 60_000,
      atLeast: 1,
      versions: [{ version: "1", members: 1, healthy: 1 }],
    });
    expect(await rollouts.names()).toEqual(["app"]);
    expect(node.shared.entries()).toEqual([]);
    const steps = ["start", "resume", "pause", "pause", "resume", "stop", "resume", "back", "stop"] as const;
    const outcomes: unknown[] = [];
    for (const step of steps) {
      const call = step === "start" ? () => rollouts.start("app", "3") : () => rollouts[step]("app");
      outcomes.push([step, await outcome(call), await phase()]);
    }
    expect(outcomes).toEqual([
      ["start", "ROLLOUT", "running"],
      ["resume", "ROLLOUT", "running"],
      ["pause", "resolved", "paused"],
      ["pause", "ROLLOUT", "paused"],
      ["resume", "resolved", "running"],
      ["stop", "resolved", "stopped"],
      ["resume", "ROLLOUT", "stopped"],
      ["back", "resolved", "back"],
      ["stop", "ROLLOUT", "back"],
    ]);
  });

  here("wrong arguments", async () => {
    const node = await nodes.start("a");
    const take = (name: unknown, options: unknown) =>
      outcome(() => node.rollout(name as string, options as RolloutOptions));
    const apply = () => {};
    for (const name of ["", "a/b", "x".repeat(65), 5])
      expect(await take(name, { version: "1", apply })).toBe("BAD_KEY_NAME");
    for (const options of [
      undefined,
      {},
      { version: "1" },
      { version: "", apply },
      { version: "1", apply, isHealthy: 1 },
    ])
      expect(await take("app", options)).toBe("BAD_OPTION");
    expect(await take("app", { version: "1", apply, signal: AbortSignal.abort() })).toBe("ABORTED");

    await node.rollout("app", { version: "1", apply });
    const wrong: object[] = [
      { stages: [] },
      { stages: [1, 0.5] },
      { stages: 1 },
      { healthy: 0 },
      { forMs: -1 },
      { atLeast: 1.5 },
      { aggregate: "errors" },
      { aggregate: { name: "", most: 1 } },
      { aggregate: { name: "errors" } },
    ];
    for (const options of wrong) {
      const code = await outcome(() => node.rollouts.start("app", "2", options as RolloutStartOptions));
      expect(code, JSON.stringify(options)).toMatch(/^BAD_(OPTION|KEY_NAME)$/);
    }
    expect(await node.rollouts.status("app")).toBeUndefined();
    await node.close();
    expect(await take("other", { version: "1", apply })).toBe("CLOSED");
    expect(await outcome(() => node.rollouts.stop("app"))).toBe("CLOSED");
  });
});
