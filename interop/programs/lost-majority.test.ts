/** The command in the report of a cache's lost majority, as an operator pastes it into a shell. */

import { execFile } from "node:child_process";
import { homedir } from "node:os";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createNode, type HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { expect, onTestFinished, test } from "vitest";
import { needs } from "../../tests/needs.ts";

const bin = fileURLToPath(new URL("../../dist/bin.js", import.meta.url));

test("the printed command restores a lost majority", needs("Linux", process.platform === "linux"), async () => {
  const nodes: HearsayNode[] = [];
  for (const name of ["web-1", "web-2", "Ann's $HOME"]) {
    const seeds = nodes.map(({ port }) => `127.0.0.1:${port}`);
    // Without crash detection, a closed node is as silent as a lost machine.
    const node = await createNode({ name, bind: "127.0.0.1:0", seeds, crashGraceMs: 0 });
    onTestFinished(() => node.close());
    nodes.push(node);
  }
  const [node, ...lost] = nodes as [HearsayNode, ...HearsayNode[]];
  const caches = nodes.map((one) => createCache(one, { name: "logins", maxBytes: 1e6, majority: true }));
  for (const cache of caches) await cache.clear();
  await Promise.all(lost.map((one) => one.close()));
  await expect.poll(() => lost.map(({ name }) => node.member(name)?.status)).toEqual(["failed", "failed"]);

  const { message } = node.health().reasons.find(({ code }) => code === "cache-minority")!;
  const command = message.split("run: npx hearsay ")[1];
  const env = { HOME: homedir(), HEARSAY_SEEDS: `127.0.0.1:${node.port}`, HEARSAY_BIND: "127.0.0.1:0" };
  await promisify(execFile)("/bin/sh", ["-c", `"$0" "$1" ${command}`, process.execPath, bin], { env });
  await expect.poll(() => caches[0]!.set("k", 1).then(() => caches[0]!.get("k"))).toBe(1);
});
