/**
 * Opens pages in a real Chromium. For every page this holds: no error in the console, no request to another origin, and no
 * serious finding of axe.
 *
 *   await using visit = await Visit.open("http://127.0.0.1:7390/", { colorScheme: "dark" });
 *   await visit.page.getByRole("button", { name: "Infect" }).click();
 *   expect(await visit.findings()).toEqual([]);
 *   expect(visit.problems).toEqual([]);
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { afterAll } from "vitest";
import { findPeers } from "../scripts/peers.mjs";
import { mendedMs } from "./harness.ts";

/** `npm test` passes the result of its own search in the environment. */
const executablePath = process.env.HEARSAY_CHROMIUM ?? (await findPeers()).chromium;
export const hasChromium = Boolean(executablePath);

const axe = () => readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** One browser for all tests of a file: its start takes seconds. Each visit has a profile of its own. */
let browser: Promise<Browser> | undefined;
const launch = () =>
  chromium.launch({
    executablePath: executablePath!,
    // The browser itself must not reach other hosts either.
    args: ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*"],
  });
afterAll(async () => (await browser)?.close());

interface AxeResults {
  readonly violations: readonly {
    readonly id: string;
    readonly impact: string | null;
    readonly nodes: readonly { readonly html: string }[];
  }[];
}

export class Visit implements AsyncDisposable {
  readonly page: Page;
  /** Errors in the console, uncaught exceptions, failed requests, and requests to other origins. */
  readonly problems: string[] = [];

  private constructor(page: Page, origin: string) {
    this.page = page;
    page.on("console", (message) => {
      if (message.type() === "error" || message.type() === "warning") this.problems.push(message.text());
    });
    page.on("pageerror", (error) => this.problems.push(String(error)));
    page.on("requestfailed", (request) => {
      // Chromium also reports streams as aborted that the page has read to their end.
      const reason = request.failure()?.errorText;
      if (reason !== "net::ERR_ABORTED") this.problems.push(`failed: ${request.url()}: ${reason}`);
    });
    page.on("request", (request) => {
      if (new URL(request.url()).origin !== origin) this.problems.push(`request to ${request.url()}`);
    });
  }

  /** @param url of a page on loopback */
  static async open(url: string, options: BrowserContextOptions = {}): Promise<Visit> {
    browser ??= launch();
    const context = await (await browser).newContext(options);
    context.setDefaultTimeout(mendedMs);
    const visit = new Visit(await context.newPage(), new URL(url).origin);
    await visit.page.goto(url);
    return visit;
  }

  /** Accessibility problems of the page as it is now, as far as axe finds them and calls them serious or critical. */
  async findings(): Promise<string[]> {
    // Halfway through a change of colour, the contrast can be too low.
    await this.page.evaluate(async () => {
      const transitions = document.getAnimations().filter((one) => one instanceof CSSTransition);
      await Promise.allSettled(transitions.map(({ finished }) => finished));
    });
    await this.page.evaluate(axe());
    const { violations } = await this.page.evaluate<AxeResults>("axe.run()");
    return violations
      .filter(({ impact }) => impact === "serious" || impact === "critical")
      .map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(" ")}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.context().close();
  }
}
