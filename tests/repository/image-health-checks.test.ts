/** The health checks of the images in deploy/ must end in time under a small CPU limit, and report a failing program. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";

const deploy = new URL("../../deploy/", import.meta.url);
const read = (path: string) => readFileSync(new URL(path, deploy), "utf8");

test("no check loads fetch", () => {
  const files = readdirSync(deploy, { recursive: true, encoding: "utf8" }).filter((path) =>
    /Dockerfile$|\.yaml$/.test(path),
  );
  expect(files.length).toBeGreaterThan(3);
  expect(files.filter((path) => read(path).includes("fetch("))).toEqual([]);
});

test.each([
  [200, 0],
  [503, 1],
])("the status %i ends the check of the application with %i", async (status, code) => {
  const server = createServer((request, response) => response.writeHead(request.url === "/livez" ? status : 404).end());
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const [, script] = /^HEALTHCHECK .* node -e '(.*)'$/m.exec(read("app/Dockerfile"))!;
  const { port } = server.address() as AddressInfo;
  const check = execFile(process.execPath, ["-e", script!.replace(":8080/", `:${port}/`)]);
  expect(await once(check, "exit")).toEqual([code, null]);
});
