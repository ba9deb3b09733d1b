/** A node with `lazySeeds` whose program does not join says so, and waits cheaply. Time is virtual. */

import { LocalPort } from "@hearsay/node/port/local-port";
import type { NodeOptions } from "hearsay";
import { schedule } from "hearsay/app";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";
import { nodeOptions } from "../../packages/agent/src/config/node-options.ts";
import { mergeConfig } from "../../packages/agent/test/composed.ts";

/** The test pool refuses the option. */
async function addLazyNode(pool: TestPool, logger: NonNullable<NodeOptions["logger"]>) {
  const { open } = LocalPort;
  using _ = vi
    .spyOn(LocalPort, "open")
    .mockImplementation((features, settings, ...rest) =>
      open(features, Object.assign(settings, { lazySeeds: true }), ...rest),
    );
  return await pool.add({ logger });
}

const newLogger = () => ({ trace() {}, debug() {}, info() {}, warn: vi.fn(), error() {} });

test("the node warns after a minute, rarely wakes, and is ready soon after a late join", async () => {
  await using pool = await createTestPool(1);
  const logger = newLogger();
  const node = await addLazyNode(pool, logger);
  schedule(node, "report", { everyMs: 1000 }, () => {});
  const ready = node.ready();
  await pool.advance("55s");
  expect(logger.warn).not.toHaveBeenCalled();
  using polls = vi.spyOn(LocalPort.prototype, "isSyncing", "get");
  using measures = vi.spyOn(LocalPort.prototype, "measures");
  await pool.advance("20s");
  expect(polls.mock.calls.length).toBeLessThan(50);
  expect(measures.mock.calls.length).toBeLessThan(5);
  expect(logger.warn.mock.calls).toEqual([[expect.anything(), expect.stringContaining("call node.join(seeds)")]]);
  const joined = node.join([`${pool.nodes[0]!.address}:7946`]);
  expect(node.health().reasons[0]!.message).toContain("still contacting the seeds");
  await pool.until(Promise.all([joined, ready]), 300);
});

test("a failed join that is not repeated warns in a program, but not in an agent", async () => {
  await using pool = await createTestPool(1);
  pool.crash(0);
  const [ofProgram, ofAgent] = [newLogger(), newLogger()];
  const agent = nodeOptions(mergeConfig([]), { keys: [], tags: {}, bind: "127.0.0.1:0" }, ofAgent);
  for (const logger of [ofProgram, agent.logger!])
    await pool.until((await addLazyNode(pool, logger)).join([`${pool.nodes[0]!.address}:7946`]));
  await pool.advance("75s");
  expect([ofProgram, ofAgent].map(({ warn }) => warn.mock.calls.length)).toEqual([1, 0]);
});

test.each(["ABORTED", "LEFT", "CLOSED"] as const)("a long wait ends at once with %s", async (code) => {
  await using pool = await createTestPool(1);
  const node = await addLazyNode(pool, newLogger());
  const abort = new AbortController();
  const ready = node.ready({ signal: abort.signal }).catch((error) => error);
  await pool.advance("5s");
  const endings = { ABORTED: () => abort.abort(), LEFT: () => node.leave(), CLOSED: () => node.close() };
  void endings[code]();
  expect(await pool.until(ready, 20)).toMatchObject({ code });
});
