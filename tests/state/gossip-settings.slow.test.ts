/** The interval and the fan-out in `config` govern replicated keys, in whole nodes and in the simulator. */
import { StateExtension } from "@hearsay/features/state/protocol/extension";
import { createPool } from "@hearsay/sim/scenario/layers";
import { parseScenario } from "@hearsay/sim/scenario/parse";
import type { NodeOptions } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { ExtendedPool } from "../facade.ts";

const config = { gossipIntervalMs: 50, gossipNodes: 5 };
const cases = [
  { options: {}, used: [200, 3] },
  { options: { config }, used: [50, 5] },
  { options: { config: { gossipNodes: 1 } }, used: [200, 1] },
  { options: { config: { gossipIntervalMs: 0.5 } }, used: [1, 3] },
  { options: { config, state: { gossipIntervalMs: 300 } }, used: [300, 5] },
  { options: { config, state: { gossipNodes: 0 } }, used: [50, 0] },
  { options: { config: { ...config, gossipIntervalMs: 0 } }, used: [200, 3] },
  { options: { config, detector: "phi" as const }, used: [200, 3] },
  { options: { config, detector: "phi" as const, state: { gossipNodes: 4 } }, used: [200, 4] },
];

/** The interval and the fan-out of the replica that `start` creates. */
async function usedBy(start: () => unknown) {
  const letters = vi.spyOn(StateExtension.prototype, "letters");
  onTestFinished(() => letters.mockRestore());
  await start();
  const { gossipIntervalMs, gossipNodes } = (letters.mock.contexts[0] as StateExtension).replica.config;
  return [gossipIntervalMs, gossipNodes];
}

test.each<{ options: NodeOptions; used: number[] }>([
  ...cases,
  { options: { config: null as never }, used: [200, 3] },
  { options: { profile: "wan" }, used: [200, 3] },
  { options: { profile: "wan", config: { gossipIntervalMs: 500 } }, used: [500, 3] },
])("a node with $options gossips keys with $used", async ({ options, used }) => {
  expect(await usedBy(async () => (await createTestPool({ nodes: [options] })).close())).toEqual(used);
});

test.each(cases)("a simulated node with $options gossips keys with $used", async ({ options, used }) => {
  const { config = {}, ...extensions } = options;
  const pool = new ExtendedPool({ seed: 1, config, extensions: () => extensions as object });
  expect(await usedBy(() => pool.add())).toEqual(used);
});

test("a scenario passes on its `config` lines, but not its profile", async () => {
  const { settings } = parseScenario("nodes 2 layer hearsay profile wan\nconfig gossip-nodes 5\nwarm", "test.txt");
  expect(await usedBy(() => [...createPool(settings, () => {}).warm([0, 1])])).toEqual([200, 5]);
});

test("a quarter of the interval spreads keys in less than 60 % of the time", async () => {
  const totalMs = async (gossipIntervalMs: number) => {
    const pool = await createTestPool({ nodes: Array(10).fill({ config: { gossipIntervalMs } }) });
    const began = pool.now();
    for (const writer of pool.nodes) {
      await writer.state.set("load", 1);
      await pool.until(() => pool.nodes.every((node) => node.state.of(writer.name).get("load") === 1));
    }
    const ms = pool.now() - began;
    await pool.close();
    return ms;
  };
  expect(await totalMs(50)).toBeLessThan(0.6 * (await totalMs(200)));
});
