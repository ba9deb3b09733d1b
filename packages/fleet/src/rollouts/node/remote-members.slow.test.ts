/** Members and gateways on loopback without operators, in a pool that gets a member beyond loopback. The network is simulated. */
import { createNodeOn } from "hearsay/node";
import { createTestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";

vi.mock("../../../../hearsay/src/node.ts", { spy: true });
// The first two machines of the test pool stand for loopback addresses.
vi.mock("../../../../node/src/network/advertise.ts", async (original) => ({
  ...(await original<object>()),
  isLoopback: (address: string) => ["10.0.0.1", "10.0.0.2"].includes(address),
}));

const keys = [Buffer.alloc(32, 1).toString("base64")];
const app = { version: "1", apply() {} };
const start = { stages: [1], forMs: 20_000 };
const warning = /ignoring all roll-outs: .* beyond loopback \(10\.0\.0\.3\).*hearsay rollout key.*"any"/;

/** A pool on loopback whose second node, a gateway, does not know that its network is simulated. */
async function loopbackPool(rolloutOperators?: "any") {
  const pool = await createTestPool({ disk: "memory", nodes: [{ keys }] });
  vi.mocked(createNodeOn).mockImplementationOnce((platform, options) =>
    createNodeOn({ ...platform, isSimulated: false }, { ...options, bind: "10.0.0.2:7946", seeds: ["10.0.0.1:7946"] }),
  );
  const { logger, lines } = recordingLogger();
  const node = await pool.add({ keys, logger, devices: true, ...(rolloutOperators && { rolloutOperators }) });
  const warnings = () => lines.filter(({ message }) => warning.test(message));
  return { pool, node, warnings };
}

/** A program that lists the versions it has installed. */
function recordingApp(version: string) {
  const installed: string[] = [];
  return { installed, options: { version, apply: (next: string) => void installed.push(next) } };
}

test.each([
  [undefined, ["2"]],
  ["any", ["2", "3"]],
] as const)("with the operators %s, a member and the device of a gateway install %j", async (operators, expected) => {
  const { pool, node, warnings } = await loopbackPool(operators);
  await using _ = pool;
  const [member, device] = [recordingApp("1"), recordingApp("1")];
  await pool.until(node.rollout("app", member.options));
  await pool.addDevice({ keys, periodMs: 5000, rollouts: { app: device.options } });
  await pool.advance("30s");
  await pool.until(pool.nodes[0]!.rollouts.start("app", "2", start));
  await pool.advance("2m");
  expect([member.installed, device.installed, warnings()]).toEqual([["2"], ["2"], []]);

  // A start is refused if most participants would ignore it, so two more take part.
  const remote = await pool.add({ keys });
  for (const one of [pool.nodes[0]!, remote]) await pool.until(one.rollout("app", { ...app, version: "2" }));
  await pool.advance("10s");
  await pool.until(remote.rollouts.start("app", "3", start));
  await pool.advance("2m");
  expect(await pool.until(pool.nodes[0]!.rollouts.status("app"))).toMatchObject({ version: "3" });
  await pool.until(remote.leave());
  await pool.until(node.forceLeave(remote.name, { prune: true }));
  await pool.advance("2m");
  expect([node.member(remote.name), member.installed, device.installed]).toEqual([undefined, expected, expected]);
  // One warning of the member, and one of the gateway.
  expect(warnings()).toHaveLength(operators ? 0 : 2);
  expect(node.health().reasons.filter(({ code }) => code === "no-operators")).toHaveLength(operators ? 0 : 1);
});

test("a node that takes part only after the remote member has gone ignores its plan", async () => {
  const { pool, node } = await loopbackPool();
  await using _ = pool;
  const remote = await pool.add({ keys });
  const obedient = await pool.until(pool.nodes[0]!.rollout("app", app));
  await pool.advance("10s");
  await pool.until(remote.rollouts.start("app", "2", start));
  await pool.until(remote.leave());
  await pool.until(node.forceLeave(remote.name, { prune: true }));
  await pool.advance("1m");
  expect(await pool.until(node.rollouts.names())).toEqual(["app"]);
  const part = await pool.until(node.rollout("app", app));
  await pool.advance("1m");
  expect([obedient.version, part.version]).toEqual(["2", "1"]);
});
