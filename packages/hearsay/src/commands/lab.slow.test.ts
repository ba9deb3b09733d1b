/** The server of `hearsay lab` has the built pages, and nothing else. The command itself reads them from `dist/web`. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Pages } from "@hearsay/agent/http/pages";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { main } from "../../../agent/test/composed.ts";
import { LabServer } from "./lab-server.ts";

let folder: string;
let server: Server;
let url: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "hearsay-pages-"));
  writeFileSync(join(folder, "lab.html"), "<title>lab</title>");
  writeFileSync(join(folder, "notes.txt"), "not a page");
  const pages = new Pages("lab.html", folder);
  server = createServer(async (request, response) => {
    if (!(await pages.answer(request, response))) response.writeHead(404).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

test("serves its pages with a policy against other origins", async () => {
  for (const path of ["/", "/lab.html", "/?seed=1"]) {
    const response = await fetch(url + path);
    expect([response.status, await response.text()]).toEqual([200, "<title>lab</title>"]);
    expect(response.headers.get("content-type")).toBe("text/html; charset=utf-8");
    expect(response.headers.get("content-security-policy")).toContain("script-src 'self'");
  }
  expect((await fetch(url, { method: "HEAD" })).headers.get("content-length")).toBe("18");
});

test("serves no other files, and changes nothing", async () => {
  for (const path of ["/notes.txt", "/%2e%2e/etc/passwd", "//etc/passwd", "/lab.html/", "/missing.js"]) {
    expect((await fetch(url + path)).status, path).toBe(404);
  }
  expect((await fetch(url, { method: "POST" })).status).toBe(405);
});

/** The exit code and the error output of a command that fails. */
async function failing(...words: readonly string[]) {
  let errors = "";
  const io = { out: () => {}, err: (text: string) => void (errors += text), env: {} };
  return [await main(words, io), errors];
}

test("names the way out when the port is in use", async () => {
  const { port } = server.address() as AddressInfo;
  const message = `Port ${port} is in use; choose another with -port, or pass -port=0 to pick a free port\n`;
  expect(await failing("lab", `-port=${port}`)).toEqual([1, message]);
});

test.each([
  [[], 7390],
  [["-port=0"], 0],
  [["-port=65535"], 65_535],
])("serves the page until a signal: %j", async (flags, port) => {
  const close = vi.fn();
  const open = vi.spyOn(LabServer, "open").mockResolvedValue({ url: "http://lab/", [Symbol.dispose]: close } as never);
  try {
    let out = "";
    const io = { out: (text: string) => void (out += text), err: () => {}, env: {} };
    const code = main(["lab", ...flags], io);
    await expect.poll(() => out).toBe("The lab is at http://lab/ until Ctrl-C.\n");
    expect(close).not.toHaveBeenCalled();
    process.emit("SIGINT");
    expect([await code, close.mock.calls.length, process.listenerCount("SIGINT")]).toEqual([0, 1, 0]);
    expect(open).toHaveBeenCalledWith(port);
  } finally {
    open.mockRestore();
  }
});

test.each([
  ["-port=65536", /^-port must be an integer from 0 to 65535, received "65536"/],
  ["-port=x", /^-port must be an integer/],
])("refuses %s", async (flag, message) => {
  expect(await failing("lab", flag)).toEqual([1, expect.stringMatching(message)]);
});
