/** `node.phi` shows how unusual a member's silence is, whichever detector gives the verdicts. */
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

test.each(["swim", "phi", "cut"] as const)("with the detector %s, phi rises with the silence", async (detector) => {
  const pool = await createTestPool({ nodes: new Array(5).fill({ detector }) });
  onTestFinished(() => pool.close());
  const node = pool.nodes[0]!;
  const readEachSecond = async (seconds: number) => {
    const phis: number[] = [];
    while (phis.length < seconds) {
      await pool.advance("1s");
      phis.push(node.phi("node-1")!);
    }
    return phis;
  };
  await readEachSecond(30);
  const healthy = await readEachSecond(60);
  expect(healthy.filter((phi) => phi < 1).length).toBeGreaterThanOrEqual(0.9 * healthy.length);

  pool.partition([1]);
  // Peers pass on the last heartbeat for some seconds.
  const silent = (await readEachSecond(25)).slice(4);
  expect(node.member("node-1")!.status).toBe("failed");
  expect(silent[0]).toBeGreaterThan(0.01);
  for (let i = 1; i < silent.length; i++) expect(silent[i]).toBeGreaterThan(silent[i - 1]!);
  expect(silent.at(-1)).toBeGreaterThan(3);

  pool.heal();
  await pool.until(() => node.phi("node-1")! < 1, "2m");
  await pool.until(pool.nodes[1]!.leave());
  await pool.advance("5s");
  expect(node.phi("node-1")).toBeUndefined();
});
