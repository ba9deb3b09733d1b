/** The example of docs/production/tracing.md, with the real OpenTelemetry SDK in three processes. */

import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { launch } from "../children.ts";

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url));

test("a request and the request of its handler form one trace", async () => {
  const lines: Record<string, unknown>[] = [];
  async function start(...args: string[]): Promise<string> {
    const before = lines.length;
    const child = launch([process.execPath, pathOf("traced-member.mjs"), ...args]);
    onTestFinished(() => void child.kill());
    createInterface(child.stdout!).on("line", (line) => lines.push(JSON.parse(line)));
    await expect.poll(() => lines.length).toBeGreaterThan(before);
    return `127.0.0.1:${lines[before]!.port}`;
  }
  await start("shop", await start("cart", await start("stock"), "stock"), "cart");
  const spans = () => lines.filter(({ spanId }) => spanId);
  await expect.poll(() => spans().length).toBe(6);
  const nameOf = (id: unknown) => spans().find(({ spanId }) => spanId === id)?.name;
  expect(Object.fromEntries(spans().map(({ name, parent }) => [name, nameOf(parent)]))).toEqual({
    "shop: request work": undefined,
    "cart: handler work": "shop: request work",
    "cart: publish news": "cart: handler work",
    "cart: request work": "cart: handler work",
    "stock: handler work": "cart: request work",
    "stock: publish news": "stock: handler work",
  });
  expect(new Set(spans().map(({ traceId }) => traceId)).size).toBe(1);
  expect(spans().find(({ name }) => name === "stock: handler work")!.message).toBe("Error: out of stock");
});

test("the example has at most 40 lines", () => {
  expect(readFileSync(pathOf("../../examples/tracing/opentelemetry.mjs"), "utf8").split("\n").length).toBeLessThan(41);
});
