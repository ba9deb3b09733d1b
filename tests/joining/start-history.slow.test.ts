/**
 * Each way in which a start can end, recorded in `start-history.txt` with its times and traffic. After an intended change,
 * `npm test -- history --update=true` writes the new text.
 */
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";
import { fixedSeeds } from "../seeds.ts";

fixedSeeds();

interface Start {
  readonly options?: TestNodeOptions;
  readonly joiners: number;
  /** Runs while the joiners fetch from node 0. */
  disturb?(pool: TestPool): unknown;
}

const leave = (pool: TestPool) => void pool.nodes[0]!.leave({ timeoutMs: 8500 }).catch(() => {});

function restartAll(pool: TestPool) {
  for (const i of pool.nodes.keys()) pool.crash(i);
  return Promise.all(pool.nodes.map((_, i) => pool.restart(i, { wait: false })));
}

const starts: Record<string, Start> = {
  "a ready source": { joiners: 2 },
  "signed claims": { joiners: 2, options: { signedClaims: "enforce" } },
  "wide scopes": { joiners: 1, options: { tags: { zone: "eu" }, levels: { bridges: 1 } } },
  "the source leaves one joiner": { joiners: 1, disturb: leave },
  "the source leaves two joiners": { joiners: 2, disturb: leave },
  "the source crashes": { joiners: 2, disturb: (pool) => pool.advance(300).then(() => pool.crash(0)) },
  "the source pauses": { joiners: 1, disturb: (pool) => pool.pause(0, "4s") },
  "a cold start": { joiners: 2, disturb: restartAll },
  "the source crashes before its first answer": { joiners: 2, disturb: (pool) => pool.crash(0) },
};

/** Returns a line for each change of a joiner's health, until all joiners are ready. */
async function record({ options = {}, joiners, disturb }: Start): Promise<string[]> {
  await using pool = await createTestPool({ seed: 1, nodes: [options] });
  for (let i = 0; i < 20; i++) await pool.nodes[0]!.shared.set(`key/${i}`, valueFor(i, 2000));
  await pool.advance("1s");
  pool.setLink(0, { bytesPerSecond: 50_000 });
  const beganAt = pool.now();
  for (let i = 0; i < joiners; i++) await pool.add(options, { wait: false });
  await pool.advance(50);
  await disturb?.(pool);

  const lines: string[] = [];
  const states = new Map<string, string>();
  const nodes = pool.nodes.slice(1);
  await pool.until(() => {
    for (const node of nodes) {
      const { ready, reasons } = node.health();
      const state = [ready ? "ready" : "waits", ...reasons.map(({ code }) => code)].join(" ");
      if (states.get(node.name) === state) continue;
      states.set(node.name, state);
      const { packetsSent, streamsSent } = node.stats();
      const counts = `${node.shared.count()} keys, ${packetsSent} packets, ${streamsSent} streams`;
      lines.push(`${Math.round(pool.now() - beganAt)} ms ${node.name} ${state}: ${counts}`);
    }
    return nodes.every((node) => node.health().ready);
  });
  return lines;
}

test("first synchronisations take the recorded steps", async () => {
  const lines: string[] = [];
  for (const [title, start] of Object.entries(starts)) lines.push(`# ${title}`, ...(await record(start)), "");
  await expect(lines.join("\n")).toMatchFileSnapshot("start-history.txt");
});
