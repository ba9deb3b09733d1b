import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Pages } from "./pages.ts";

test("browsers keep files whose names change with their content, and ask again for pages", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-pages-"));
  mkdirSync(join(folder, "assets"));
  for (const name of ["lab.html", "assets/a.js", "assets/a.css", "icon.svg"]) writeFileSync(join(folder, name), "é");
  const pages = new Pages("lab.html", folder);
  const server = createServer((request, response) => void pages.answer(request, response));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    const headers = async (path: string) => {
      const response = await fetch(url + path);
      const names = ["content-type", "content-length", "cache-control"];
      return [response.status, ...names.map((name) => response.headers.get(name)), await response.text()];
    };
    expect(await headers("/?token=x")).toEqual([200, "text/html; charset=utf-8", "2", "no-cache", "é"]);
    const asset = ["2", "max-age=31536000, immutable", "é"];
    expect(await headers("/assets/a.js")).toEqual([200, "text/javascript; charset=utf-8", ...asset]);
    expect(await headers("/assets/a.css")).toEqual([200, "text/css; charset=utf-8", ...asset]);
    expect(await headers("/icon.svg")).toEqual([200, "image/svg+xml", "2", "no-cache", "é"]);
    const { headers: sent } = await fetch(url);
    expect(sent.get("content-security-policy")).toMatch(
      /^default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; worker-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'$/,
    );
    expect([sent.get("x-content-type-options"), sent.get("referrer-policy")]).toEqual(["nosniff", "no-referrer"]);
    const etag = sent.get("etag")!;
    const again = async () => (await fetch(url, { headers: { "if-none-match": `"x", W/${etag}` } })).status;
    expect(await again()).toBe(304);
    writeFileSync(join(folder, "lab.html"), "è");
    expect(await again()).toBe(200);
    const refused = await fetch(url, { method: "POST" });
    expect([refused.status, refused.headers.get("allow")]).toEqual([405, "GET, HEAD"]);
  } finally {
    server.close();
    server.closeAllConnections();
    rmSync(folder, { recursive: true });
  }
});
