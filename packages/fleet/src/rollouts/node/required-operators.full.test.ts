/** With a key or `insecure`, members, gateways and devices must state their operators. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { checkStart } from "@hearsay/node/options/check-start";
import { createDevice, createNode, type NodeOptions } from "hearsay";
import { features } from "hearsay/features";
import { createTestPool } from "hearsay/testing";
import { afterAll, expect, test } from "vitest";
import { closedAddress, loopback } from "../../../../../tests/loopback.ts";

const bind = `${loopback}:0`;
const keys = [Buffer.alloc(32, 1).toString("base64")];
const app = { version: "1", apply() {} };
const refusal = {
  code: "BAD_OPTION",
  option: "rolloutOperators",
  message: expect.stringMatching(/is required for roll-outs .*hearsay rollout key.*"any"/),
};
const stated = ["any", ["A".repeat(43)]] as const;

const keyringFile = join(mkdtempSync(join(tmpdir(), "hearsay-operators-")), "keyring");
writeFileSync(keyringFile, JSON.stringify(keys));
afterAll(() => rmSync(dirname(keyringFile), { recursive: true }));

test.each<[string, NodeOptions]>([
  ["keys", { bind, keys }],
  ["keyringFile", { bind, keyringFile }],
  ["insecure", { bind, insecure: true }],
])("a member and a gateway on loopback need operators with %s", async (_, options) => {
  const gateway: NodeOptions = { ...options, devices: true };
  expect(await checkStart(gateway, features)).toMatchObject([refusal]);
  await expect(createNode(gateway)).rejects.toMatchObject(refusal);
  await using unstated = await createNode(options);
  await expect(unstated.rollout("app", app)).rejects.toMatchObject(refusal);
  await using node = await createNode({ ...gateway, rolloutOperators: "any" });
  expect((await node.rollout("app", app)).version).toBe("1");
});

test("a member and a gateway without a key need no operators", async () => {
  await using node = await createNode({ bind, devices: true });
  expect((await node.rollout("app", app)).version).toBe("1");
});

test("a device needs operators only for roll-outs with a key or insecure", async () => {
  const asleep = { bind, seeds: [await closedAddress()], keys, periodMs: 0, power: "battery" } as const;
  const rollouts = { app };
  await expect(createDevice({ ...asleep, rollouts })).rejects.toMatchObject(refusal);
  await expect(createDevice({ ...asleep, rollouts, keys: [], insecure: true })).rejects.toMatchObject(refusal);
  const accepted = [{}, { rollouts, keys: [] }, ...stated.map((rolloutOperators) => ({ rollouts, rolloutOperators }))];
  for (const options of accepted) await (await createDevice({ ...asleep, ...options })).close();
});

test('a member with "any" follows an unsigned roll-out, and one with a list follows the next, signed roll-out', async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{}, { files: { folder: "/operator" } }] });
  const [unsigned, operator] = pool.nodes;
  const { publicKey } = await pool.until(operator!.rollouts.key());
  const takePart = async (options: NodeOptions) => pool.until((await pool.add(options)).rollout("app", app));
  const start = { stages: [1], forMs: 1000 };
  const first = await takePart({});
  await pool.advance("5s");
  await pool.until(unsigned!.rollouts.start("app", "2", start));
  await pool.until(() => first.version === "2", "1m");

  const parts = [await takePart({ rolloutOperators: "any" }), await takePart({ rolloutOperators: [publicKey] })];
  await pool.advance("1m");
  expect(parts.map(({ version }) => version)).toEqual(["2", "1"]);

  await pool.until(operator!.rollouts.stop("app"));
  await pool.until(operator!.rollouts.start("app", "3", start));
  await pool.advance("1m");
  expect([first, ...parts].map(({ version }) => version)).toEqual(["3", "3", "3"]);
});
