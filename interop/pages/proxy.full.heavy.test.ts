/** The dashboard and `hearsay/client` in Chromium, through the real nginx with deploy/nginx.conf: TLS, port 8443 and a prefix. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { findHttpPeers } from "../../scripts/peers.mjs";
import { hasChromium, Visit } from "../browser.ts";
import { type Agent, mendedMs, Pool, runCli, waitFor } from "../harness.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const { nginx } = findHttpPeers();

describe.skipIf(!nginx || !hasChromium)("behind nginx", () => {
  const pool = new Pool("proxy");
  /** The agent and nginx have a loopback address of their own, so they can use the ports of the file. */
  const { address } = pool.place("web");
  const origin = `https://${address}:8443`;
  let folder = "";
  let agent: Agent;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "hearsay-nginx-"));
    agent = await pool.hearsay({ name: "web-1", address, flags: [`-http-addr=${address}:7374`, "-http-token=sesame"] });
    const certificate = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pool.example";
    execFileSync("openssl", `${certificate} -keyout key.pem -out cert.pem`.split(" "), { cwd: folder, stdio: "pipe" });
    const shipped = readFileSync(join(root, "deploy/nginx.conf"), "utf8")
      .replaceAll("127.0.0.1", address)
      .replace("listen 8443", `listen ${address}:8443`)
      .replaceAll("/etc/ssl/hearsay", folder);
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${kind};`);
    // The second server does not pass on the header Host.
    const config = `daemon off; master_process off; pid pid; events {}
      http { access_log off; ${paths.join(" ")}
        ${shipped}
        server { listen ${address}:8080; location / { proxy_pass http://${address}:7374; } }
      }`;
    writeFileSync(join(folder, "nginx.conf"), config);
    const proxy = pool.run([nginx!, "-p", folder, "-e", "stderr", "-c", "nginx.conf"]);
    let log = "";
    proxy.stderr!.on("data", (text) => (log += text));
    const listens = async () => {
      if (proxy.exitCode !== null) throw new Error(`nginx has ended: ${log}`);
      const socket = connect(8443, address);
      return once(socket, "connect").then(
        () => Boolean(socket.destroy()),
        () => false,
      );
    };
    await waitFor(listens, mendedMs, () => log);
    await waitFor(() => agent.output.includes("HTTP API at"));
  });
  afterAll(async () => {
    await pool[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  });

  const open = (url: string) => Visit.open(url, { ignoreHTTPSErrors: true });
  const live = (page: Page) => page.getByText("live", { exact: true }).waitFor();
  const cli = (command: string, ...args: string[]) =>
    runCli("hearsay", [...command.split(" "), `-rpc-addr=${agent.rpc}`, ...args]);
  const note = (page: Page) => page.getByRole("heading", { name: "This page could not load its files" });

  test("the dashboard shows events as they happen, and writes a key with a slash", async () => {
    // nginx adds the missing slash.
    await using visit = await open(`${origin}/hearsay#token=sesame`);
    const { page } = visit;
    await live(page);
    expect(await note(page).isVisible()).toBe(false);
    await page.getByRole("link", { name: "Flow" }).click();
    await cli("event", "through-nginx");
    await page.getByText("through-nginx").first().waitFor();
    await page.getByRole("link", { name: "Data" }).click();
    const form = page.getByRole("region", { name: "Write a shared key" });
    const write = async (value: string) => {
      await form.getByRole("textbox", { name: "Key" }).fill("config/web");
      await form.getByRole("textbox", { name: "Value" }).fill(value);
      await form.getByRole("button", { name: "Write key …" }).click();
    };
    await form.getByRole("checkbox", { name: "Parse as JSON" }).check();
    await write('{"on":true}');
    await page.getByRole("dialog").getByRole("button", { name: "Write key" }).click();
    await form.getByText("Wrote config/web.").waitFor();
    expect(visit.problems).toEqual([]);
    await write("1234567890123456789");
    await form.getByText(/Nothing was changed: the integer 1234567890123456789 .* as a string/).waitFor();
    expect(await cli("state get", "-shared", "config/web")).toContain('{"on":true}');
  });

  test("hearsay/client writes, reads and streams keys with any characters", async () => {
    await using visit = await open(`${origin}/hearsay/#token=sesame`);
    const { page } = visit;
    await page.route(`${origin}/dist/**`, (route) =>
      route.fulfill({ path: join(root, new URL(route.request().url()).pathname) }),
    );
    const keys = ["k/a", "k//b/", "k/../c", "k ?#&+%2F", "k\\é"];
    // As text, because vitest rewrites `import()`.
    const results = await page.evaluate(`(async () => {
      const { createClient } = await import("/dist/client.js");
      const client = createClient("${origin}/hearsay", { token: "sesame" });
      await client.request("PUT /v1/shared/{key}", { params: { key: "k" }, body: { value: 0 } });
      const changes = client.stream("GET /v1/shared-changes", { query: { prefix: "k", initial: true } });
      await changes.next();
      const results = [];
      for (const key of ${JSON.stringify(keys)}) {
        await client.request("PUT /v1/shared/{key}", { params: { key }, body: { value: key } });
        const { value } = await client.request("GET /v1/shared/{key}", { params: { key } });
        results.push([value, (await changes.next()).value.data.key]);
      }
      const large = { params: { key: "k" }, body: { value: "x".repeat(1_100_000) } };
      return [results, await client.request("PUT /v1/shared/{key}", large).catch(({ code }) => code)];
    })()`);
    expect(results).toEqual([keys.map((key) => [key, key]), "BODY_TOO_LARGE"]);
  });

  test.each(["", "lab.html"])("the page /%s says why a proxy without the header Host does not work", async (file) => {
    await using visit = await open(`http://${address}:8080/${file}`);
    expect(await note(visit.page).isVisible()).toBe(true);
    expect(visit.problems.join()).toContain("403 (Forbidden)");
  });

  test("without a proxy and HTTP/2, six tabs work, and a tab that is shown again has the events of its absence", async () => {
    const url = `http://${address}:7374/#token=sesame`;
    // A browser without a screen shows all its tabs.
    const setHidden = (page: Page, value: boolean) =>
      page.evaluate((hidden) => {
        Object.defineProperty(document, "hidden", { value: hidden, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));
      }, value);
    await using visit = await open(url);
    let { page } = visit;
    await page.getByRole("link", { name: "Flow" }).click();
    for (let tabs = 1; tabs < 6; tabs++) {
      await live(page);
      await setHidden(page, true);
      page = await page.context().newPage();
      await page.goto(url);
    }
    await live(page);
    await cli("event", "while-hidden");
    await setHidden(visit.page, false);
    await visit.page.getByText("while-hidden").first().waitFor();
    expect(visit.problems).toEqual([]);
  });
});
