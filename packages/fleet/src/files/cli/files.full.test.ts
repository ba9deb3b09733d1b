/** `hearsay publish`, `fetch` and `files`, and the HTTP routes, with real agents. */
import { execFileSync } from "node:child_process";
import {
  existsSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { copyFile, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "@hearsay/agent/http/client/client";
import { createNode } from "hearsay";
import { afterAll, afterEach, expect, test } from "vitest";
import {
  agent,
  endAgents,
  failure,
  fetchWithToken,
  ok,
  type RunningAgent,
} from "../../../../agent/test/running-agents.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-file-commands-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
afterEach(endAgents);

const page = readFileSync(new URL("../../../../../docs/fleets/file-distribution.md", import.meta.url), "utf8");

const path = (name: string) => join(folder, name);
const httpOf = async ({ out }: RunningAgent) => /HTTP API at (\S+)/.exec(out)![1]!;

test("a file goes from one agent to another, and over HTTP", async () => {
  const content = Buffer.alloc(700_000, "0123456789abcdef!");
  writeFileSync(path("image.bin"), content);
  const a = await agent("-node=a", `-files-dir=${path("a")}`);
  const b = await agent("-node=b", `-join=${a.gossip}`, "-http-addr=127.0.0.1:0");
  const [atA, atB] = [`-rpc-addr=${a.rpc}`, `-rpc-addr=${b.rpc}`];
  expect(await ok("files", atA)).toBe("No files\n");
  expect(await ok("publish", atA, "-version=7", path("image.bin"))).toBe("Published image.bin, version 7 (700.0 kB)\n");
  await expect.poll(() => ok("files", atB)).toContain("image.bin");
  const stored = (await ok("fetch", atB, "image.bin")).trimEnd();
  expect(readFileSync(stored).equals(content)).toBe(true);
  writeFileSync(path("copy.part"), "a file of the user");
  symlinkSync(path("copy"), path("link"));
  for (const target of ["copy", "link"]) {
    await ok("fetch", atB, "-version=7", `-o=${path(target)}`, "image.bin");
    expect(readFileSync(path("copy")).equals(content)).toBe(true);
    truncateSync(path("copy"));
  }
  expect(lstatSync(path("link")).isSymbolicLink()).toBe(true);
  expect(readFileSync(path("copy.part"), "utf8")).toBe("a file of the user");
  // Devices and pipes are written to, not replaced.
  execFileSync("mkfifo", [path("pipe")]);
  const piped = readFile(path("pipe"));
  await ok("fetch", atB, `-o=${path("pipe")}`, "image.bin");
  expect((await piped).equals(content)).toBe(true);
  expect(readdirSync(folder).filter((name) => name.startsWith(".hearsay"))).toEqual([]);
  expect(await ok("files", atB)).toMatch(
    /^NAME +VERSION +SIZE +PUBLISHED +BY +ON THIS AGENT\nimage\.bin +7 +700\.0 kB +[-\d]{10} \d\d:\d\d +a +complete\n$/,
  );

  const url = await httpOf(b);
  const client = createClient(url);
  expect(await client.request("GET /v1/files")).toMatchObject({
    files: [{ name: "image.bin", state: "complete", peers: 1 }],
  });
  const blob = (await client.request("GET /v1/files/{name}", { params: { name: "image.bin" } })) as Blob;
  expect(Buffer.from(await blob.arrayBuffer()).equals(content)).toBe(true);
  const part = await fetchWithToken(`${url}/v1/files/image.bin`, { headers: { range: "bytes=699990-" } });
  expect([part.status, part.headers.get("content-range")]).toEqual([206, "bytes 699990-699999/700000"]);
  expect(await part.text()).toBe(content.subarray(699_990).toString());
  const beyond = await fetchWithToken(`${url}/v1/files/image.bin`, { headers: { range: "bytes=700000-" } });
  expect(beyond.status).toBe(416);
  const known = await fetchWithToken(`${url}/v1/files/image.bin`, {
    headers: { "if-none-match": part.headers.get("etag")! },
  });
  expect(known.status).toBe(304);
  expect((await fetchWithToken(`${url}/v1/files/other`)).status).toBe(404);

  await ok("files", atB, "-remove=image.bin");
  expect(existsSync(stored)).toBe(false);
  expect((await fetchWithToken(`${url}/v1/files/image.bin`)).status).toBe(409);
  await ok("files", atA, "-withdraw=image.bin");
  await expect.poll(() => ok("files", atB)).toBe("No files\n");
  expect(await failure("publish", atA, path("missing"))).toMatch(/missing cannot be read: /);
  expect(await failure("publish", atA, "-scope=all", path("copy"))).toContain("this node is not part of a federation");
  expect(await failure("files", atA, "-remove=image.bin")).toMatch(/the file image\.bin has not been published/);
});

test("the commands and the program of the page work", async () => {
  const source = path("firmware.bin");
  writeFileSync(source, Buffer.alloc(300_000, "firmware"));
  const [a, b] = [await agent("-node=a"), await agent("-node=b")];
  await ok("join", `-rpc-addr=${a.rpc}`, b.gossip);
  const [, commands] = /^```sh\n(hearsay publish.*?)^```/ms.exec(page)!;
  const lines = commands!.trimEnd().split("\n");
  expect(lines).toHaveLength(3);
  for (const [i, line] of lines.entries()) {
    if (i === 1) await expect.poll(() => ok("files", `-rpc-addr=${b.rpc}`)).toContain("firmware.bin");
    const words = line.replace(/ *#.*/, "").replace("publish firmware.bin", `publish ${source}`).split(" ").slice(1);
    const target = words.map((word) => (word === "/tmp/firmware.bin" ? path("fetched") : word));
    await ok(...target, `-rpc-addr=${i === 0 ? a.rpc : b.rpc}`);
  }
  expect(readFileSync(path("fetched")).equals(readFileSync(source))).toBe(true);

  const [, program] = /^```js\n(.*?)^```/ms.exec(page)!;
  await using node = await createNode({ name: "c", bind: "127.0.0.1:0", profile: "local" });
  await using other = await createNode({
    name: "d",
    bind: "127.0.0.1:0",
    profile: "local",
    seeds: [`127.0.0.1:${node.port}`],
  });
  const body = program!.replace("build/firmware.bin", source).replace("/tmp/firmware.bin", path("copied"));
  const AsyncFunction = (async () => {}).constructor as FunctionConstructor;
  const printed: string[] = [];
  const console = { log: (line: string) => printed.push(line) };
  await new AsyncFunction("node", "other", "copyFile", "console", body)(node, other, copyFile, console);
  expect(readFileSync(path("copied")).equals(readFileSync(source))).toBe(true);
  expect(printed[0]).toMatch(/^firmware\.bin: \d+ %$/);
});
