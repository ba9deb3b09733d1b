import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { needsLinux } from "../../../tests/needs.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const json = (path: string) => JSON.parse(readFileSync(join(root, path), "utf8"));

test("package-lock.json has the command, so that `npm ci` links it", () => {
  const { bin } = json("package-lock.json").packages["packages/hearsay"];
  expect(bin).toEqual({ hearsay: json("packages/hearsay/package.json").bin.hearsay.replace("./", "") });
});

test("without a build the command explains what to do", () => {
  const clone = mkdtempSync(join(tmpdir(), "hearsay-clone-"));
  try {
    const program = join(clone, "packages/hearsay/bin/hearsay.mjs");
    cpSync(join(root, "packages/hearsay/bin/hearsay.mjs"), program);
    const { status, stdout, stderr } = spawnSync(process.execPath, [program, "version"], { encoding: "utf8" });
    expect({ status, stdout, stderr }).toEqual({
      status: 1,
      stdout: "",
      stderr: "hearsay is not built yet: run `npm start` or `npm run build` in the repository\n",
    });
  } finally {
    rmSync(clone, { recursive: true });
  }
});

const built = existsSync(join(root, "dist/bin.js"));

test.skipIf(!built)("a command ends when the reader of its output closes the pipe", async () => {
  const program = join(root, "packages/hearsay/bin/hearsay.mjs");
  const child = spawn(process.execPath, [program, "help"], { stdio: ["ignore", "pipe", "pipe"] });
  const errors = text(child.stderr);
  const exited = once(child, "exit");
  child.stdout.destroy();
  expect([(await exited)[0], await errors]).toEqual([0, ""]);
});

test.skipIf(!built)("a command whose output cannot be written reports it", needsLinux("/dev/full"), () => {
  const program = join(root, "packages/hearsay/bin/hearsay.mjs");
  const full = openSync("/dev/full", "w");
  const child = spawnSync(process.execPath, [program, "help"], { stdio: ["ignore", full, "pipe"], encoding: "utf8" });
  closeSync(full);
  expect([child.status, child.stderr]).toEqual([1, "cannot write the output: the disk is full\n"]);
});

test.skipIf(!built)(
  "an agent linked as serf has that name, and keeps its command line",
  needsLinux("/proc"),
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "hearsay-link-"));
    const link = join(folder, "serf");
    symlinkSync(join(root, "dist/bin.js"), link);
    const words = [link, "agent", "-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0"];
    const child = spawn(process.execPath, words);
    const exited = once(child, "exit");
    onTestFinished(async () => {
      child.kill("SIGKILL");
      await exited;
      rmSync(folder, { recursive: true });
    });
    await once(child.stdout, "data");
    expect(readFileSync(`/proc/${child.pid}/comm`, "utf8")).toBe("serf\n");
    expect(readFileSync(`/proc/${child.pid}/cmdline`, "utf8")).toContain(words.join("\0"));
  },
);

test.skipIf(!built)(
  "an agent removes secrets from its command line, and keeps its name",
  needsLinux("/proc"),
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "hearsay-link-"));
    const link = join(folder, "serf");
    symlinkSync(join(root, "dist/bin.js"), link);
    const key = Buffer.alloc(32, 1).toString("base64");
    const open = ["agent", "-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0"];
    const child = spawn(process.execPath, [link, ...open, "-encrypt", key, "--rpc-auth=one", "-http-token=a=two"]);
    const exited = once(child, "exit");
    onTestFinished(async () => {
      child.kill("SIGKILL");
      await exited;
      rmSync(folder, { recursive: true });
    });
    await once(child.stdout, "data");
    expect(readFileSync(`/proc/${child.pid}/comm`, "utf8")).toBe("serf\n");
    expect(readFileSync(`/proc/${child.pid}/cmdline`, "utf8").replaceAll("\0", "")).toBe(
      `${process.execPath} serf ${open.join(" ")} -encrypt * --rpc-auth=* -http-token=*`,
    );
  },
);
