/** The archive of `hearsay debug`, on standard output and as a file. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { needsFileModes } from "../../../../../tests/needs.ts";
import { CliStand } from "../../../test/cli.ts";

test("an archive with the files of the agent, for this user alone", async () => {
  await using stand = await CliStand.open();
  stand.host.files = { "a.txt": "é".repeat(300), "b.json": "{}\n" };
  const { code, out, err } = await stand.run(["debug", "-out=-"]);
  expect([code, err]).toEqual([0, ""]);
  const archive = gunzipSync(Buffer.from(out, "latin1"));
  const text = (at: number, length: number) => archive.toString("utf8", at, at + length).replace(/\0.*$/s, "");
  // A header of 512 bytes, and the content in whole blocks.
  expect(text(0, 100)).toMatch(/^hearsay-debug-\d{8}T\d{6}Z\/a\.txt$/);
  expect([text(100, 8), text(108, 8), text(124, 12), text(512, 600)]).toEqual([
    "0000600",
    "0000000",
    "00000001130",
    "é".repeat(300),
  ]);
  const time = Number.parseInt(text(136, 12), 8) * 1000;
  expect(Math.abs(Date.now() - time)).toBeLessThan(600_000);
  expect([text(512 + 1024, 100).slice(-7), text(1024 + 1024, 3), archive.length]).toEqual(["/b.json", "{}\n", 3584]);
});

test("a new file in the current folder, which only this user can read", needsFileModes, async () => {
  await using stand = await CliStand.open();
  stand.host.files = { "a.txt": "some log" };
  const [folder, before] = [mkdtempSync(join(tmpdir(), "hearsay-debug-")), process.cwd()];
  process.chdir(folder);
  try {
    const out = await stand.ok("debug");
    const [name] = readdirSync(".") as [string];
    expect(name).toMatch(/^hearsay-debug-\d{8}T\d{6}Z\.tar\.gz$/);
    expect(out).toMatch(new RegExp(`^Wrote ${name}\\. It contains the configuration, .* Review it before`, "s"));
    expect(statSync(name).mode & 0o777).toBe(0o600);
    expect(gunzipSync(readFileSync(name)).toString()).toContain("some log");
    await stand.ok("debug", "-out=report");
    expect(readdirSync(".").sort()).toEqual([name, "report"]);
  } finally {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  }
});
