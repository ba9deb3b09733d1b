/**
 * Later versions must read the attempts and outcomes of jobs. `jobs.state` of each archive has three jobs that run every ten
 * minutes. Each succeeded at 00:10, and is named after its fate at 00:20: see `write-samples.mjs`.
 */
import { schedule } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { recordingLogger } from "../../packages/node/src/testing/recording-logger.ts";
import { storedFile, versionsSince } from "./samples.ts";

describe.each(versionsSince("0.6.0"))("%s", (version) => {
  test.each([
    { name: "throws", runs: 0, failure: "no database" },
    { name: "killed-once", runs: 1, failure: "gave up after two attempts" },
    { name: "killed-twice", runs: 0, failure: "gave up after two attempts" },
  ])("the job $name has $runs attempts left, and keeps its outcomes", async ({ name, runs, failure }) => {
    const { logger } = recordingLogger();
    await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile: "/state", logger }] });
    pool.crash(0);
    pool.setClock(0, "27m");
    pool.disk(0).write("/state", storedFile(version, "jobs.state"));
    let begun = 0;
    for (let start = 0; start < 2; start++) {
      schedule(await pool.restart(0), name, { everyMs: 600_000 }, () => new Promise(() => begun++));
      await pool.advance("10s");
    }
    const node = pool.nodes[0]!;
    expect(begun).toBe(runs);
    expect(node.health().reasons).toMatchObject([{ code: "job-failed", message: expect.stringContaining(failure) }]);
    const succeededAt = Date.parse("2026-01-01T00:10:00Z") / 1000;
    const metric = node.metrics().find((one) => one.name === "hearsay_job_last_success_timestamp_seconds");
    expect(metric).toMatchObject({ samples: [{ value: succeededAt }] });
  });
});
