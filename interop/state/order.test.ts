/** "Write, then notify" between real processes: the receiver reads the new values, and its reaction wins. The children use `dist`. */
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { launch } from "../children.ts";

const notifying = fileURLToPath(new URL("./notifying.mjs", import.meta.url));

async function firstLineOf(...args: string[]): Promise<string> {
  const child = launch([process.execPath, notifying, ...args]);
  onTestFinished(() => void child.kill());
  const [line] = await once(createInterface(child.stdout!), "line");
  return line;
}

test.each(["false", "true"])("no message overtakes its writes (isolate: %s)", async (isolate) => {
  const port = await firstLineOf(isolate);
  const right = JSON.parse(await firstLineOf(isolate, `127.0.0.1:${port}`));
  expect(right).toEqual({ requests: 100, replies: 100, messages: 100, reactions: 100 });
});
