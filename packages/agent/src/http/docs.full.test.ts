/** docs/agent/http-api.md: its routes and errors are complete, and its commands work as printed. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { accountSecret } from "@hearsay/node/keys/account-secret";
import { afterAll, expect, test } from "vitest";
import { ROUTES } from "../../test/routes.ts";
import { agent, cli, endAgents } from "../../test/running-agents.ts";
import { createClient } from "./client/client.ts";

const folder = fileURLToPath(new URL(".", import.meta.url));
const page = readFileSync(join(folder, "../../../../docs/agent/http-api.md"), "utf8");
afterAll(endAgents);

test("the linked reference has each route with its summary, and no others", () => {
  expect(page).toContain("](../api/client.md#interface-routes)");
  const reference = readFileSync(join(folder, "../../../../docs/api/client.md"), "utf8");
  const sections = reference.matchAll(/^### ([A-Z]+ \/\S*)\n\n```ts\n.*?```\n\n(.*?)\n\n/gms);
  const rows = [...sections].map(([, route, text]) => `${route}: ${text!.replaceAll("\n", " ")}`);
  expect(rows.sort()).toEqual(ROUTES.map(({ method, path, summary }) => `${method} ${path}: ${summary}`).sort());
});

test("the page has each error code with its status", () => {
  const sources = ["..", "../../../features/src", "../../../fleet/src"].flatMap((top) =>
    readdirSync(join(folder, top), { recursive: true, encoding: "utf8" })
      .filter((name) => /(?<!\.test)\.ts$/.test(name))
      .map((name) => join(folder, top, name)),
  );
  const text = sources.map((name) => readFileSync(name, "utf8")).join("");
  const thrown = new Set(
    [...text.matchAll(/(?:HttpProblem|Refusal)\(\s*(\d+),\s*"(\w+)"/g)].map(
      ([, status, code]) => `${status} \`${code}\``,
    ),
  );
  expect(thrown.size).toBeGreaterThan(10);
  const rows = [...page.matchAll(/^\| (\d+) \| (`\w+`) \|/gm)].map(([, status, code]) => `${status} ${code}`);
  expect(rows).toEqual(expect.arrayContaining([...thrown]));
});

const hasCurl = spawnSync("curl", ["--version"]).status === 0;

test.skipIf(!hasCurl)("the commands of the page work", async () => {
  const running = await agent("-http-addr=127.0.0.1:0");
  await expect.poll(() => running.out).toMatch(/HTTP API at \S+/);
  const [, url] = /HTTP API at (\S+)/.exec(running.out)!;
  const [, commands] = /^## Examples\n.*?^```sh\n(.*?)^```/ms.exec(page)!;
  const lines = commands!.replaceAll("http://127.0.0.1:7374", url!).split("\n");
  const hearsay = `hearsay() { test "$*" = "token http" && echo ${accountSecret("http")}; }`;
  const setup = [hearsay, ...lines.filter((line) => /^\w+=/.test(line)), "trap 'rm \"$file\"' EXIT"].join("\n");
  const calls = lines.filter((line) => line.startsWith("curl "));
  expect(calls.length).toBeGreaterThan(5);
  for (const call of calls) {
    // The exit code shows a refusal.
    const script = `${setup}\n${call.replace("curl ", "curl --silent --show-error --fail-with-body ")}`;
    const { stderr } = await promisify(execFile)("sh", ["-c", script]);
    expect(stderr, call).toBe("");
  }
});

test.skipIf(!hasCurl)("the page's stream shows events", async () => {
  const running = await agent("-http-addr=127.0.0.1:0");
  await expect.poll(() => running.out).toMatch(/HTTP API at \S+/);
  const [, url] = /HTTP API at (\S+)/.exec(running.out)!;
  const [, command] = /^## Streams\n\n```sh\n(.*?)^```/ms.exec(page)!;
  const script = `url=${url}/v1\nauth="Authorization: Bearer ${accountSecret("http")}"\nexec ${command!.trim()}`;
  const curl = spawn("sh", ["-c", script], { stdio: ["ignore", "pipe", "ignore"] });
  try {
    // The first line names the position of the client.
    const [first] = await once(curl.stdout, "data");
    expect(String(first)).toMatch(/^id: \w+-\d+\n/);
  } finally {
    curl.kill();
  }
});

test("the page's program works", async () => {
  const running = await agent("-node=a", "-http-addr=127.0.0.1:0");
  await agent("-node=b", "-tag=role=web", `-join=${running.gossip}`);
  await expect.poll(() => running.out).toMatch(/HTTP API at \S+/);
  const [, url] = /HTTP API at (\S+)/.exec(running.out)!;
  const [, program] = /^## Client\n\n```js\n(.*?)^```/ms.exec(page)!;
  const printed: unknown[][] = [];
  const seen = new Error("the program has printed an event");
  const log = (...args: unknown[]) => {
    if (printed.push(args) > 1) throw seen;
  };
  const body = program!.replace(/^import .*/, "").replace("http://127.0.0.1:7374", url!);
  const AsyncFunction = (async () => {}).constructor as FunctionConstructor;
  const ended = new AsyncFunction("createClient", "console", body)(createClient, { log });
  const sending = setInterval(() => void cli("event", `-rpc-addr=${running.rpc}`, "deploy"), 200);
  await expect(ended).rejects.toBe(seen);
  clearInterval(sending);
  expect(printed).toEqual([[["b"]], ["user-event", expect.objectContaining({ name: "deploy" })]]);
});
