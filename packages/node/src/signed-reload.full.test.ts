/** Workers with a port range and signed claims: the set-ups of docs/production/cluster-and-pm2.md survive a reload, and the default name warns. */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { optionsFromEnv } from "hearsay/app";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { needsLoopbackAddresses } from "../../../tests/needs.ts";

/** An address of this file alone, so that its ports are free. */
const host = `127.${100 + (process.pid % 100)}.${(process.pid >> 7) % 250}.78`;
const place = { bind: `${host}:7946-7961`, seeds: [host] };

async function start(options: NodeOptions): Promise<HearsayNode> {
  const node = await createNode({ ...options, ...place });
  onTestFinished(() => node.close());
  return node;
}

function startSample(): Promise<HearsayNode> {
  const page = readFileSync(new URL("../../../docs/production/cluster-and-pm2.md", import.meta.url), "utf8");
  const [, sample] = /^## Signed claims\n.*?```js\n(.*?)```/ms.exec(page)!;
  const program = `return (async () => { ${sample} return node; })()`;
  const env = { HEARSAY_SEEDS: host, HEARSAY_ENCRYPT_KEY: Buffer.alloc(32, 1).toString("base64") };
  return new Function("createNode", "optionsFromEnv", program)(start, () => optionsFromEnv(env));
}

/** Waits until the workers are ready, and each has the proofs of all others. */
async function untilPool(workers: readonly HearsayNode[]): Promise<void> {
  await Promise.all(workers.map((worker) => worker.ready()));
  const proven = () => workers.map((worker) => worker.alive().filter(({ proven }) => proven).length);
  await expect.poll(proven).toEqual(workers.map(() => workers.length - 1));
}

describe("workers with signed claims", needsLoopbackAddresses, () => {
  test("with a new name for each process, a new worker starts before the old one leaves", async () => {
    const workers = [await startSample(), await startSample()];
    await untilPool(workers);
    for (const [i, old] of workers.entries()) {
      const fresh = await startSample();
      await untilPool([...workers, fresh]);
      await old.leave();
      workers[i] = fresh;
      await untilPool(workers);
    }
    // The second new worker has the port of the first old one.
    expect(workers.map(({ port }) => port)).toEqual([7948, 7946]);
  });

  test("with a name and a key for each number, a worker returns on another port", async () => {
    const folder = mkdtempSync(join(tmpdir(), "hearsay-workers-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const numbered = (i: number) =>
      start({ name: `web-${i}`, identityFile: join(folder, `${i}.json`), signedClaims: "enforce" });
    const workers = [await numbered(0), await numbered(1), await numbered(2)] as const;
    await untilPool(workers);
    await Promise.all([workers[0].leave(), workers[1].leave()]);
    await untilPool([await numbered(1), await numbered(0), workers[2]]);
  });

  test("only the default name causes a warning", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    await (await start({})).close();
    await (await start({ name: "web", signedClaims: "enforce" })).close();
    expect(warn).not.toHaveBeenCalled();
    await start({ signedClaims: "enforce" });
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining("set name"), { type: "HearsayWarning", code: "HEARSAY_REUSED_NAME" }],
    ]);
  });
});
