/** Uploads over HTTP, with real agents. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "@hearsay/agent/http/client/client";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { agent, endAgents } from "../../../../agent/test/running-agents.ts";

afterEach(endAgents);

async function start() {
  const token = "sesame";
  const top = mkdtempSync(join(tmpdir(), "hearsay-upload-"));
  onTestFinished(() => rmSync(top, { recursive: true, force: true }));
  const [folder, config] = [join(top, "files"), join(top, "agent.json")];
  writeFileSync(config, JSON.stringify({ files_dir: folder, files_max_bytes: 3_000_000, http_token: token }));
  const running = await agent("-http-addr=127.0.0.1:0", `-config-file=${config}`);
  await expect.poll(() => running.out).toMatch(/HTTP API at \S+/);
  const url = /HTTP API at (\S+)/.exec(running.out)![1]!;
  const client = createClient(url, { token });
  const put = (name: string, body: unknown) =>
    client.request("PUT /v1/files/{name}", { params: { name }, query: { version: "1" }, body });
  const uploads = () => readdirSync(folder).filter((name) => name.endsWith(".new"));
  return { top, url, client, put, uploads, running };
}

test("the body is published as it is, beyond the limit of JSON bodies, and the answer has no path", async () => {
  const { top, url, client, put, uploads } = await start();
  const content = Buffer.alloc(2_000_000, "abc");
  const file = await put("a/b", new Blob([content]));
  expect(file).toMatchObject({ name: "a/b", version: "1", size: 2_000_000, state: "complete" });
  expect(JSON.stringify(file)).not.toContain(top);
  const blob = (await client.request("GET /v1/files/{name}", { params: { name: "a/b" } })) as Blob;
  expect(Buffer.from(await blob.arrayBuffer()).equals(content)).toBe(true);
  expect([await put("text", "é"), await put("bytes", Uint8Array.of(1))]).toMatchObject([{ size: 2 }, { size: 1 }]);
  await expect(put("text", "other")).rejects.toMatchObject({ status: 409, code: "FILE_EXISTS" });
  const headers = { authorization: "Bearer sesame", "if-none-match": "*" };
  const ifNew = async (name: string) =>
    (await fetch(`${url}/v1/files/${name}`, { method: "PUT", headers, body: "x" })).status;
  expect([await ifNew("text"), await ifNew("new"), uploads()]).toEqual([412, 200, []]);
});

test("a resumed or compressed upload is not taken for the whole content", async () => {
  const { url, client } = await start();
  for (const header of [{ "content-range": "bytes 6-9/10" }, { "content-encoding": "gzip" }]) {
    const headers = { authorization: "Bearer sesame", ...header };
    expect((await fetch(`${url}/v1/files/a`, { method: "PUT", headers, body: "6789" })).status).toBe(400);
  }
  await expect(client.request("GET /v1/files/{name}", { params: { name: "a" } })).rejects.toMatchObject({
    status: 404,
  });
});

test("a file without space is refused, and only the log names the folder", async () => {
  const { top, put, uploads, running } = await start();
  await expect(put("a", new Uint8Array(4_000_000))).rejects.toMatchObject({ status: 413, code: "BODY_TOO_LARGE" });
  await put("b", new Uint8Array(2_000_000));
  const message = "the agent cannot store the file; see its log for details";
  await expect(put("c", new Uint8Array(2_000_001))).rejects.toMatchObject({ status: 507, message });
  await expect.poll(() => running.out).toContain(`" failed: ${top}`);
  expect(uploads()).toEqual([]);
});

test("four uploads may be open, and those that are cut off publish nothing", async () => {
  const { url, client, put, uploads } = await start();
  await client.request("GET /v1/files");
  const request =
    "PUT /v1/files/cut HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer sesame\r\ncontent-length: 9\r\n\r\nhalf";
  const sockets = Array.from({ length: 4 }, () => connect(Number(new URL(url).port), "127.0.0.1"));
  for (const socket of sockets) socket.write(request);
  await expect.poll(uploads).toHaveLength(4);
  await expect(put("a", "x")).rejects.toMatchObject({ status: 503, code: "BUSY" });
  for (const socket of sockets) socket.destroy();
  await expect.poll(uploads).toEqual([]);
  await put("a", "x");
  expect(await client.request("GET /v1/files")).toMatchObject({ files: [{ name: "a" }] });
});
