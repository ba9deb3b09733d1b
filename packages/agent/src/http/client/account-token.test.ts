import { chownSync, existsSync } from "node:fs";
import { accountSecret } from "@hearsay/node/keys/account-secret";
import { afterEach, expect, test, vi } from "vitest";
import { needsRoot } from "../../../../../tests/needs.ts";
import { temporaryHome } from "../../../../node/src/testing/temporary-home.ts";
import { createClient } from "./client.ts";

afterEach(() => vi.unstubAllGlobals());

/** The header `Authorization` of a client's next request, which reaches no network. */
async function headerOf(client: ReturnType<typeof createClient>): Promise<string | null> {
  const fetch = vi.fn(async (_url: string, _request: RequestInit) => Response.json({}));
  vi.stubGlobal("fetch", fetch);
  await client.request("GET /v1/self");
  return new Headers(fetch.mock.calls[0]![1].headers).get("authorization");
}

test.each([
  ["http://127.0.0.1:7374", true],
  ["http://127.8.9.1", true],
  ["http://LOCALHOST:7374/hearsay", true],
  ["http://[::1]:7374", true],
  ["http://10.0.0.1:7374", false],
  ["http://127.0.0.1.example", false],
  ["http://localhost.example", false],
  ["http://127.0.0.1@pool.example", false],
  ["/hearsay", false],
])("a client of %s sends the account's token: %s", async (url, sends) => {
  temporaryHome();
  const header = `Bearer ${accountSecret("http")}`;
  expect(await headerOf(createClient(url))).toBe(sends ? header : null);
  expect(await headerOf(createClient(url, { token: "own" }))).toBe("Bearer own");
});

test("a client creates no secret, and finds one that an agent creates later", async () => {
  const home = temporaryHome();
  const client = createClient("http://127.0.0.1:7374");
  expect([await headerOf(client), existsSync(`${home}/.hearsay`)]).toEqual([null, false]);
  const token = accountSecret("http");
  expect(await headerOf(client)).toBe(`Bearer ${token}`);
});

test("a client finds its account's secret in a home that another account has used first", needsRoot, async () => {
  const home = temporaryHome();
  accountSecret("http");
  chownSync(`${home}/.hearsay/secret`, 54321, 54321);
  const token = accountSecret("http");
  expect(await headerOf(createClient("http://127.0.0.1:7374"))).toBe(`Bearer ${token}`);
});
