/** What `hearsay publish`, `hearsay fetch` and HTTP hand on is what was published, with real agents. */

import * as fs from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { agent, endAgents, failure, fetchWithToken, ok } from "../../../../agent/test/running-agents.ts";
import { FILE_OPERATIONS } from "../operations.ts";

let folder = "";
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), "hearsay-file-content-"));
});
afterEach(async () => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  await endAgents();
  fs.rmSync(folder, { recursive: true, force: true });
});

const path = (name: string) => join(folder, name);
const text = (name: string) => fs.readFileSync(path(name), "utf8");

async function start(...flags: string[]) {
  const { rpc, gossip, out } = await agent("-http-addr=127.0.0.1:0", ...flags);
  const at = `-rpc-addr=${rpc}`;
  const url = `${/HTTP API at (\S+)/.exec(out)![1]}/v1/files/app`;
  const publish = (content: string, ...more: string[]) => {
    fs.writeFileSync(path("app"), content);
    return ok("publish", at, ...more, path("app"));
  };
  return { at, gossip, url, publish };
}

test("a file that changes while it is sent is not published, and leaves no upload", async () => {
  const { at } = await start(`-files-dir=${path("files")}`);
  fs.writeFileSync(path("app"), "old");
  const { uploadPart } = FILE_OPERATIONS.operations;
  const { run } = uploadPart;
  vi.spyOn(uploadPart, "run").mockImplementationOnce((...call) => {
    fs.appendFileSync(path("app"), "new");
    return run(...call);
  });
  expect(await failure("publish", at, path("app"))).toContain("app changed while it was being read; publish it again");
  expect(await ok("files", at)).toBe("No files\n");
  await expect.poll(() => fs.readdirSync(path("files")).sort()).toEqual(["lock", "publisher.json"]);
});

test("uploads need no temporary folder, and a start deletes those of a crashed agent", async () => {
  fs.mkdirSync(path("files"));
  fs.writeFileSync(path("files/123456789.new"), "unfinished");
  vi.stubEnv("TMPDIR", path("missing"));
  const { publish } = await start(`-files-dir=${path("files")}`);
  const uploads = () => fs.readdirSync(path("files")).filter((name) => /^\d+\.new$/.test(name));
  await expect.poll(uploads).toEqual([]);
  await publish("one");
  expect(uploads()).toEqual([]);
});

test("fetch -o takes a folder, keeps owner and permissions, and syncs before it renames", async () => {
  const { at, publish } = await start();
  await publish("new", "-name=../etc/app");
  fs.mkdirSync(path("out"));
  fs.writeFileSync(path("out/app"), "old", { mode: 0o640 });
  if (process.getuid?.() === 0) fs.chownSync(path("out/app"), 1000, 1001);
  const { uid, gid, mode } = fs.statSync(path("out/app"));
  const handle = await open(path("out/app"));
  await handle.close();
  const synced: string[] = [];
  vi.spyOn(Object.getPrototypeOf(handle), "sync").mockImplementation(async () => synced.push(text("out/app")));
  await ok("fetch", at, `-o=${path("out")}`, "../etc/app");
  // The new file, then the folder.
  expect([synced, fs.readdirSync(path("out"))]).toEqual([["old", "new"], ["app"]]);
  expect(fs.statSync(path("out/app"))).toMatchObject({ uid, gid, mode });
  expect(await failure("fetch", at, `-o=${path("out")}`, "..")).toContain(".. cannot be used as a file name");
  expect(await failure("fetch", at, `-o=${path("none")}/`, "../etc/app")).toContain("is not a directory");
  expect(await failure("fetch", at, `-o=${path("none/app")}`, "../etc/app")).toContain(
    "none/app cannot be written: no such file",
  );
});

test.each(["nex", "n"])(
  "fetch -o keeps the old file if the copy becomes %j after the agent's check",
  async (damaged) => {
    const { at, publish } = await start();
    await publish("new");
    const stored = (await ok("fetch", at, "app")).trimEnd();
    const { read } = FILE_OPERATIONS.operations;
    const { run } = read;
    vi.spyOn(read, "run").mockImplementationOnce((...call) => {
      fs.writeFileSync(stored, damaged);
      return run(...call);
    });
    fs.writeFileSync(path("copy"), "old");
    expect(await failure("fetch", at, `-o=${path("copy")}`, "app")).toContain("does not match the published content");
    expect([text("copy"), fs.readdirSync(folder).sort()]).toEqual(["old", ["app", "copy"]]);
  },
);

test("a damaged copy is repaired for fetch -o and for HTTP", async () => {
  const a = await start("-node=a");
  const b = await start("-node=b", `-join=${a.gossip}`);
  await a.publish("sound");
  await expect.poll(() => ok("files", b.at)).toContain("app");
  const stored = (await ok("fetch", b.at, "-pin", "app")).trimEnd();
  fs.writeFileSync(stored, "wrong");
  await ok("fetch", b.at, `-o=${path("copy")}`, "app");
  expect([text("copy"), await (await fetchWithToken(b.url)).text()]).toEqual(["sound", "sound"]);
  fs.writeFileSync(stored, "wrong");
  fs.utimesSync(stored, 1, 1);
  const refused = await fetchWithToken(b.url, { headers: { range: "bytes=1-" } });
  expect([refused.status, await refused.text()]).toEqual([409, expect.stringContaining("is corrupt")]);
  await expect.poll(async () => (await fetchWithToken(b.url)).text()).toBe("sound");
});

test("a resumed download gets no other version: a later one, one that is published again, or that before a withdrawn one", async () => {
  const { at, url, publish } = await start();
  await publish("11", "-version=1");
  const changes = [
    () => publish("22", "-version=2"),
    () => publish("11", "-version=1"),
    () => ok("files", at, "-withdraw=app", "-version=1"),
  ];
  for (const [i, change] of changes.entries()) {
    const { headers } = await fetchWithToken(url, { method: "HEAD" });
    const [etag, date] = [headers.get("etag")!, headers.get("last-modified")!];
    expect(Date.parse(date)).toBeLessThanOrEqual(Date.parse(headers.get("date")!));
    const resume = async (header: string, value: string) => {
      const response = await fetchWithToken(url, { headers: { range: "bytes=1-", [header]: value } });
      return response.ok ? await response.text() : response.status;
    };
    expect(await resume("if-match", etag)).toBe(["1", "2", "1"][i]);
    await change();
    const whole = ["22", "11", "22"][i];
    expect([await resume("if-match", etag), await resume("if-unmodified-since", date)]).toEqual([412, 412]);
    expect([await resume("if-range", etag), await resume("if-range", date)]).toEqual([whole, whole]);
  }
});
