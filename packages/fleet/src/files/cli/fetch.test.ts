/** `hearsay fetch` while the agent still fetches the file, and the file that it writes. */
import { createHash } from "node:crypto";
import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { PoolFile } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { needsFileModes } from "../../../../../tests/needs.ts";
import { CliStand } from "../../../../agent/test/cli.ts";
import { examples } from "../../../../agent/test/examples.ts";
import { withoutWaits } from "../../../../agent/test/sleeps.ts";

let stand: CliStand;
let folder: string;
let complete: PoolFile;
beforeEach(async () => {
  stand = await CliStand.open();
  folder = mkdtempSync(join(tmpdir(), "hearsay-fetch-"));
  writeFileSync(join(folder, "content"), "0123456789\n");
  // The Merkle root of one chunk.
  const root = createHash("sha256").update("\x000123456789\n").digest("hex");
  complete = { ...examples(new Date(0), join(folder, "content")).files.at(-1)!, root };
});
afterEach(async () => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  await stand[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

test("shows the progress on a terminal; after Ctrl-C the agent continues", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  let bytes = 0;
  const partial = () => ({ ...complete, state: "fetching", size: 10_000, bytes: (bytes += 1000), peers: 1 });
  const files = async () => {
    vi.advanceTimersByTime(500);
    return [partial()];
  };
  Object.assign(stand.node, { fetchFile: () => new Promise(() => {}), files });
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  let err = "";
  let onLine = () => {};
  const write = (text: string) => {
    err += text;
    onLine();
  };
  const running = stand.run(["fetch", "report"], { errColumns: 60, err: write });
  // `expect.poll` would move the fake clock.
  while (!err.includes("30 %")) await new Promise<void>((resolve) => (onLine = resolve));
  expect(err).toMatch(/\r30 % of 10\.0 kB, 2\.0 kB\/s, 1 member/);
  process.emit("SIGINT");
  expect(await running).toMatchObject({ code: 130, out: "" });
  expect(err).toMatch(/\r +\rThe agent is still fetching report; run "hearsay files" to see its progress\.\n$/);
  expect([process.listenerCount("SIGINT"), new Set(waits)]).toEqual([0, new Set([500])]);
});

test.each(["target", "-"])("Ctrl-C while it copies the file to %s leaves nothing behind", async (target) => {
  const files = vi.fn(() => new Promise(() => {}));
  Object.assign(stand.node, { fetchFile: async () => complete, files });
  const running = stand.run(["fetch", "report", `-o=${target === "-" ? target : join(folder, target)}`]);
  await expect.poll(() => files.mock.calls.length).toBe(1);
  process.emit("SIGINT");
  expect(await running).toMatchObject({ code: 130, out: "" });
  expect(readdirSync(folder)).toEqual(["content"]);
});

test("-o replaces a file in one step: its mode stays, and a link still leads to it", needsFileModes, async () => {
  Object.assign(stand.node, { fetchFile: async () => complete, files: async () => [complete] });
  const [target, link] = [join(folder, "target"), join(folder, "link")];
  writeFileSync(target, "old");
  chmodSync(target, 0o640);
  symlinkSync(target, link);
  expect(await stand.ok("fetch", "report", `-o=${link}`)).toBe("");
  expect([readFileSync(target, "utf8"), statSync(target).mode & 0o777]).toEqual(["0123456789\n", 0o640]);
  expect(readdirSync(folder).sort()).toEqual(["content", "link", "target"]);
  // The agent loses the file: nothing is written.
  Object.assign(stand.node, { files: async () => [] });
  expect(await stand.fails("fetch", "report", `-o=${target}`)).toContain("This agent does not have the whole file");
  expect([readFileSync(target, "utf8"), readdirSync(folder).length]).toEqual(["0123456789\n", 3]);
});
