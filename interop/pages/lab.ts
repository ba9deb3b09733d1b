/** The server of the lab, and the steps of a visit, for the tests in a real browser. */

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect } from "vitest";
import { Visit } from "../browser.ts";
import { launch, waitFor } from "../harness.ts";

export const hearsay = fileURLToPath(new URL("../../packages/hearsay/bin/hearsay.mjs", import.meta.url));
/** The address of the lab, once `serveLab` has started the server. */
export let url = "";

/** Runs `hearsay lab` during the calling suite. */
export function serveLab(): void {
  let server: ChildProcess;
  beforeAll(async () => {
    server = launch([process.execPath, hearsay, "lab", "-port=0"]);
    let output = "";
    server.stdout!.on("data", (text) => (output += text));
    await waitFor(() => /http:\S+\s/.test(output));
    url = /http:\S+/.exec(output)![0];
  });

  afterAll(async () => {
    if (server.kill("SIGTERM")) await once(server, "exit");
  });
}

/** Ends with the checks that hold for every view. */
export async function visiting(options: Parameters<typeof Visit.open>[1], use: (visit: Visit) => Promise<void>) {
  await using visit = await Visit.open(url, options);
  await expect.poll(() => headline(visit)).toContain("100 members");
  await use(visit);
  expect(await visit.findings()).toEqual([]);
  expect(visit.problems).toEqual([]);
}

export const headline = async ({ page }: Visit) => (await page.locator(".headline").textContent()) ?? "";
export const setSpeed = ({ page }: Visit, speed: string) =>
  page.getByRole("combobox", { name: "Speed" }).selectOption(speed);
export const press = ({ page }: Visit, name: string | RegExp) => page.getByRole("button", { name }).first().click();
