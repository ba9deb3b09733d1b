/** The newest memberlist, which the benchmarks use, accepts claims and leaves that name a process. Needs Go. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Pool, waitFor } from "../harness.ts";
import { complaintsIn, liveTwice } from "../named-claims.ts";

test("memberlist logs no complaint, and refutes no claim", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-memberlist-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const program = join(folder, "member");
  const cwd = join(import.meta.dirname, "../../bench/peers/memberlist");
  execFileSync("go", ["build", "-o", program, join(import.meta.dirname, "memberlist.go")], { cwd });

  await using pool = new Pool("memberlist");
  const { address } = pool.place("go");
  const child = pool.run([program, address]);
  let log = "";
  for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (text) => (log += text));
  await waitFor(() => log.includes("memberlist alive"));
  await liveTwice(pool, [`${address}:7946`], (name, status, step) =>
    new RegExp(`${name} ${status} .*${step}`).test(log),
  );
  expect(complaintsIn(log)).toEqual([]);
  // Its events do not tell a leave from a failure.
  expect(log).not.toContain("Suspect");
});
