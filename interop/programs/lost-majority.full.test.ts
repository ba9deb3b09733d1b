/** The remedies for a cache's lost majority: the command in the health reason, and the one in the manual. */

import { execFile } from "node:child_process";
import { homedir } from "node:os";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createNode, type HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { expect, onTestFinished, test } from "vitest";
import { needs } from "../../tests/needs.ts";

const bin = fileURLToPath(new URL("../../dist/bin.js", import.meta.url));

const onLinux = needs("Linux", process.platform === "linux");

test.for(["the printed command", "force-leave"])("%s restores a lost majority", onLinux, async (remedy) => {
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
  const run = (line: string, ...args: string[]) =>
    promisify(execFile)("/bin/sh", ["-c", `"$0" "$1" ${line}`, process.execPath, bin, ...args], { env });
  if (remedy === "force-leave")
    for (const { name } of lost) await run('force-leave -seeds="$HEARSAY_SEEDS" "$2"', name);
  else await run(command!);
  await expect.poll(() => caches[0]!.set("k", 1).then(() => caches[0]!.get("k"))).toBe(1);
});
