/** A roll-out that no member may decide says so in its status and in health, and continues after the remedy. Time is virtual. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const program = { version: "1", apply() {} };
const gateway = { devices: true };

async function addDevices(pool: TestPool): Promise<void> {
  for (let i = 0; i < 4; i++)
    await pool.addDevice({ periodMs: 10_000, awakeMs: 3000, power: "battery", rollouts: { app: program } });
}

/** Starts a roll-out, and loses the second node during its stage. */
async function loseSecondNode(pool: TestPool): Promise<void> {
  await pool.advance("15s");
  await pool.until(pool.nodes[0]!.rollouts.start("app", "2", { stages: [1], healthy: 0.5, forMs: 40_000 }));
  await pool.advance("5s");
  expect(haltsOf(pool)).toEqual([]);
  pool.crash(1);
  await pool.advance("20s");
}

const haltsOf = (pool: TestPool) => pool.nodes[0]!.health().reasons.filter(({ code }) => code === "rollout-halted");
const statusOf = async (pool: TestPool) => (await pool.nodes[0]!.rollouts.status("app"))!;

async function expectHalt(pool: TestPool, remedy: string): Promise<void> {
  const message = expect.stringContaining(remedy);
  expect(haltsOf(pool)).toMatchObject([{ severity: "warning", message }]);
  expect((await statusOf(pool)).warnings).toContainEqual(message);
}

async function expectCompletion(pool: TestPool): Promise<void> {
  expect(haltsOf(pool)).toEqual([]);
  await pool.advance("80s");
  expect(await statusOf(pool)).toMatchObject({ phase: "complete", warnings: [] });
}

test.each(["gateways", "members"])("the loss of one of two %s halts a roll-out until force-leave", async (kind) => {
  await using pool = await createTestPool({ nodes: [gateway, { ...gateway, name: "lost" }] });
  if (kind === "gateways") await addDevices(pool);
  else for (const node of pool.nodes) await pool.until(node.rollout("app", program));
  await loseSecondNode(pool);
  await expectHalt(pool, '"hearsay force-leave lost"');
  await pool.until(pool.nodes[0]!.forceLeave("lost"));
  await expectCompletion(pool);
});

test("a full map halts a roll-out before any device installs, and the roster shows in no read", async () => {
  await using pool = await createTestPool({ nodes: [{ ...gateway, state: { maxSharedKeys: 20 } }] });
  const { shared, rollouts } = pool.nodes[0]!;
  await addDevices(pool);
  await pool.advance("15s");
  await pool.until(rollouts.start("app", "2", { stages: [1], forMs: 40_000 }));
  const keys: string[] = [];
  while (
    await pool.until(
      shared.set(`key-${keys.length}`, 1).then(
        () => true,
        () => false,
      ),
    )
  )
    keys.push(`key-${keys.length}`);
  await pool.advance("1m");
  await expectHalt(pool, "the shared map has no room");
  expect((await statusOf(pool)).devices?.versions).toMatchObject([{ version: "1", devices: 4 }]);
  for (const key of keys) await pool.until(shared.delete(key));
  await pool.advance("30s");
  await expectCompletion(pool);
  expect([...shared.entries()]).toEqual([]);
});

test("the loss of one of three gateways halts nothing", async () => {
  await using pool = await createTestPool({ nodes: [gateway, gateway, gateway] });
  await addDevices(pool);
  await loseSecondNode(pool);
  await expectCompletion(pool);
});

test("the loss of the only gateway halts a roll-out until its restart, also before a device has checked in again", async () => {
  await using pool = await createTestPool({ nodes: [{}, gateway, {}] });
  await addDevices(pool);
  await loseSecondNode(pool);
  await expectHalt(pool, "start a gateway");
  await pool.restart(1);
  await pool.until(() => pool.nodes[0]!.members().every(({ status }) => status === "alive"));
  await expectCompletion(pool);
});
