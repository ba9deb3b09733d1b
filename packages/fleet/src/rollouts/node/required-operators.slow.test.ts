/** Beyond loopback, nodes, gateways and devices must state their operators. No test dials an address beyond loopback. */
import { checkStart } from "@hearsay/node/options/check-start";
import { createDevice, createNode, type NodeOptions } from "hearsay";
import { features } from "hearsay/features";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { closedAddress, loopback } from "../../../../../tests/loopback.ts";

const bind = `${loopback}:0`;
const keys = [Buffer.alloc(32, 1).toString("base64")];
const app = { version: "1", apply() {} };
const refusal = {
  code: "BAD_OPTION",
  option: "rolloutOperators",
  message: expect.stringMatching(/is required for roll-outs beyond loopback .*hearsay rollout key.*"any"/),
};
const stated = ["any", ["A".repeat(43)]] as const;

test.each<NodeOptions>([
  { bind, keys, advertise: "192.0.2.1" },
  { bind, keys, tags: { zone: "a" }, levels: { bind, advertise: "192.0.2.1" } },
  { bind, insecure: true, advertise: "192.0.2.1" },
])("a node and a gateway with %j", async (options) => {
  await expect(createNode({ ...options, devices: true })).rejects.toMatchObject(refusal);
  await using unstated = await createNode(options);
  await expect(unstated.rollout("app", app)).rejects.toMatchObject(refusal);
  await using node = await createNode({ ...options, devices: true, rolloutOperators: "any" });
  expect((await node.rollout("app", app)).version).toBe("1");
});

test("a gateway on all addresses does not start", async () => {
  await expect(createNode({ bind: "0.0.0.0:0", keys, devices: true })).rejects.toMatchObject(refusal);
});

// `checkStart` opens no socket, so these seeds are not dialled even if the rule fails.
test.each<NodeOptions>([{ seeds: ["192.0.2.1"] }, { tags: { zone: "a" }, levels: { bind, seeds: ["192.0.2.1"] } }])(
  "a gateway with %j is refused",
  async (options) => {
    expect(await checkStart({ bind, keys, devices: true, ...options } as NodeOptions, features)).toMatchObject([
      refusal,
    ]);
  },
);

test("a device needs operators only for roll-outs beyond loopback", async () => {
  const asleep = { seeds: [await closedAddress()], keys, periodMs: 0, power: "battery" } as const;
  const rollouts = { app };
  await expect(createDevice({ ...asleep, rollouts })).rejects.toMatchObject(refusal);
  await expect(createDevice({ ...asleep, rollouts, keys: [], insecure: true })).rejects.toMatchObject(refusal);
  await expect(createDevice({ ...asleep, rollouts, bind, seeds: ["192.0.2.1"] })).rejects.toMatchObject(refusal);
  const accepted = [{}, { rollouts, bind }, ...stated.map((rolloutOperators) => ({ rollouts, rolloutOperators }))];
  for (const options of accepted) await (await createDevice({ ...asleep, ...options })).close();
});

test('a member with "any" follows an unsigned roll-out, and one with a list follows the next, signed roll-out', async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{}, { files: { folder: "/operator" } }] });
  const [unsigned, operator] = pool.nodes;
  const { publicKey } = await pool.until(operator!.rollouts.key());
  const join = async (options: NodeOptions) => pool.until((await pool.add(options)).rollout("app", app));
  const start = { stages: [1], forMs: 1000 };
  const first = await join({});
  await pool.advance("5s");
  await pool.until(unsigned!.rollouts.start("app", "2", start));
  await pool.until(() => first.version === "2", "1m");

  const parts = [await join({ rolloutOperators: "any" }), await join({ rolloutOperators: [publicKey] })];
  await pool.advance("1m");
  expect(parts.map(({ version }) => version)).toEqual(["2", "1"]);

  await pool.until(operator!.rollouts.stop("app"));
  await pool.until(operator!.rollouts.start("app", "3", start));
  await pool.advance("1m");
  expect([first, ...parts].map(({ version }) => version)).toEqual(["3", "3", "3"]);
});
