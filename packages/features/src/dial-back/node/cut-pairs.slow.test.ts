/** The warning about two members that cannot talk, in whole nodes of the test pool. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

/** The first member sends a request to the second in each second. No member is declared failed for its silence. */
async function start(size = 4) {
  const lines: string[] = [];
  const quiet = () => {};
  const warn = ({ condition }: { condition?: string }, text: string) => condition === "cut-pair" && lines.push(text);
  const logger = { trace: quiet, debug: quiet, info: quiet, warn, error: quiet };
  const nodes = Array.from({ length: size }, () => ({ logger, config: { suspicionMult: 200 } }));
  const pool = await createTestPool({ nodes });
  const caller = pool.nodes[0]!;
  pool.nodes[1]!.handle("echo", (value) => value);
  const run = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      caller.request("node-1", "echo", i).catch(quiet);
      await pool.advance("1s");
    }
    return caller.health().reasons.filter(({ code }) => code === "cut-pair");
  };
  await run(5);
  return { pool, lines, run, [Symbol.asyncDispose]: () => pool[Symbol.asyncDispose]() };
}

type Action = (pool: TestPool) => unknown;

test.each<[string, number, Action]>([
  ["they talk again", 20, (pool) => pool.heal()],
  ["one leaves", 3, (pool) => pool.until(pool.nodes[1]!.leave())],
])("a cut pair is reported after 30 s, until %s: %i members", async (_, size, end) => {
  await using setup = await start(size);
  const { pool, lines, run } = setup;
  pool.cut(0, 1);
  expect(await run(29)).toEqual([]);
  const message = expect.stringMatching(/^node-0 and node-1 .* both can reach node-\d/);
  expect(await run(12)).toEqual([{ code: "cut-pair", severity: "warning", message }]);
  expect(lines).toContainEqual(message);
  await end(pool);
  expect(await run(8)).toEqual([]);
});

test.each<[string, Action]>([
  ["a slow peer", (pool) => pool.setTurn(1, "800ms")],
  ["a paused peer", (pool) => pool.pause(1, "45s")],
  ["a crashed peer", (pool) => pool.crash(1)],
  ["a peer that leaves", (pool) => pool.until(pool.nodes[1]!.leave())],
  ["a peer without UDP", (pool) => pool.setLink(1, { blocksUdp: true })],
  ["a partition", (pool) => pool.partition([0, 2], [1, 3])],
  ["a late node", (pool) => pool.setTurn(0, "800ms")],
  ["a paused node", (pool) => pool.pause(0, "45s")],
  ["a cut between members that do not need each other", (pool) => pool.cut(2, 3)],
])("%s causes no such warning", async (_, fault) => {
  await using setup = await start();
  const { pool, lines, run } = setup;
  await fault(pool);
  await run(60);
  pool.heal();
  await run(15);
  expect(lines).toEqual([]);
});
