/**
 * The HTTP API of a real agent with clients of other projects: a generated one in Python, and the npm package `eventsource`.
 * The Python client is generated from `/openapi.json`, and reads and writes.
 */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findHttpPeers } from "../../scripts/peers.mjs";
import { type Agent, Pool, waitFor } from "../harness.ts";

const { python } = findHttpPeers();
const authorization = "Bearer sesame";
const pool = new Pool("clients");
const folder = mkdtempSync(join(tmpdir(), "hearsay-clients-"));
let agent: Agent;
let url = "";

beforeAll(async () => {
  agent = await pool.hearsay({ flags: ["-http-addr=127.0.0.1:0", "-http-token=sesame"] });
  await waitFor(() => /HTTP API at \S+\s/.test(agent.output));
  url = /HTTP API at (\S+)/.exec(agent.output)![1]!;
});
afterAll(async () => {
  await pool[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

// The tests run at the same time, because `eventsource` waits 3 s before it connects again.
test.skipIf(!python).concurrent("a generated Python client has all routes, and reads and writes", async () => {
  const run = (...args: string[]) =>
    promisify(execFile)(python!, args, { cwd: folder, env: { ...process.env, PYTHONPATH: folder } });
  const document = (await (await fetch(`${url}/openapi.json`)).json()) as { paths: Record<string, object> };
  writeFileSync(join(folder, "api.json"), JSON.stringify(document));
  // The hooks only format the code.
  writeFileSync(join(folder, "config.json"), '{"post_hooks":[]}');
  const flags = ["--path=api.json", "--config=config.json", "--meta=none", "--output-path=agent_client"];
  await run("-m", "openapi_python_client", "generate", "--fail-on-warning", ...flags);
  const modules = readdirSync(join(folder, "agent_client/api/default")).filter((name) => name !== "__init__.py");
  expect(modules).toHaveLength(Object.values(document.paths).flatMap(Object.keys).length);
  const { stdout } = await run(fileURLToPath(new URL("generated-client.py", import.meta.url)), url, "sesame");
  expect(JSON.parse(stdout)).toEqual({
    member: [agent.name, agent.port, "alive"],
    portType: true,
    value: { id: 2 ** 53 - 1 },
    refusal: "BAD_REQUEST",
    missing: "UNKNOWN_KEY",
    counter: "16777217",
  });
});

const { EventSource } = createRequire(import.meta.url)("eventsource") as {
  EventSource: new (url: string, init: { fetch: typeof fetch }) => EventTarget & { close(): void };
};

test.concurrent.each([
  ["/v1/events?type=user-event", "POST /v1/events", { name: "during-the-cut" }, "user-event"],
  ["/v1/channels/cut", "POST /v1/channels/cut", { value: "during-the-cut" }, "message"],
  ["/v1/shared-changes?prefix=cut", "PUT /v1/shared/cut", { value: "during-the-cut" }, "set"],
  ["/v1/state-changes?prefix=cut", "PUT /v1/state/cut", { value: "during-the-cut" }, "set"],
])("eventsource loses nothing of %s when it is cut before the first event", async (path, change, body, type) => {
  const [method, target] = change.split(" ") as [string, string];
  let connections = 0;
  const source = new EventSource(url + path, {
    async fetch(address, init) {
      const response = await fetch(address, { ...init, headers: { ...init?.headers, authorization } });
      if (++connections > 1) return response;
      // The first connection ends after its first block, and the change happens before the next one begins.
      const reader = response.body!.getReader();
      const { value } = await reader.read();
      await reader.cancel();
      await fetch(url + target, { method, headers: { authorization }, body: JSON.stringify(body) });
      return new Response(value, response);
    },
  });
  const [{ data }] = await once(source, type).finally(() => source.close());
  expect([data, connections]).toEqual([expect.stringContaining("during-the-cut"), 2]);
});
