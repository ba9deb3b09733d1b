/** A `leave()` without a deadline gives running work the time that the process has for its stop. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { poolWith, sleep } from "../../packages/features/src/ring/node/testing/documents.ts";

const never = () => new Promise<never>(() => {});

/** Each begins work on one member of the pool. */
const kinds: Record<string, (nodes: readonly HearsayNode[], work: (node: HearsayNode) => Promise<void>) => void> = {
  job(nodes, work) {
    for (const node of nodes) schedule(node, "job", { everyMs: 30_000 }, () => work(node));
  },
  "request handler"([caller, server], work) {
    server!.handle("work", () => work(server!));
    caller!.request(server!.name, "work", null, { timeoutMs: 60_000 }).catch(() => {});
  },
  "handler of a ring with onRelease"(nodes, work) {
    for (const node of nodes) {
      node.handle("work", () => work(node));
      node.ring().onRelease(() => node.shared.set(`released/${node.name}`, true));
    }
    const ring = nodes[0]!.ring();
    const key = [..."abcdefgh"].find((one) => ring.owner(one)!.name !== nodes[0]!.name)!;
    ring.request(key, "work", null, { timeoutMs: 60_000 }).catch(() => {});
  },
};

/** The member that has begun the work leaves. */
async function leaveDuring(kind: string, env: Record<string, string>, work: (node: HearsayNode) => Promise<void>) {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { pool, warnings } = await poolWith("left-behind", 3, 1);
  const runners: HearsayNode[] = [];
  kinds[kind]!(pool.nodes, (node) => {
    runners.push(node);
    return work(node);
  });
  await pool.until(() => runners.length > 0, "1m");
  const [leaver, began] = [runners[0]!, pool.now()];
  await pool.until(leaver.leave());
  const leaveMs = pool.now() - began;
  await pool.advance("5s");
  const witness = pool.nodes.find((node) => node !== leaver)!;
  expect(witness.member(leaver.name)!.status).toBe("left");
  return { leaveMs, runs: runners.length, witness, warnings };
}

describe.each([
  { supervisor: "Docker", env: {}, killMs: 10_000, workMs: 5000 },
  { supervisor: "PM2", env: { pm_id: "0" }, killMs: 1600, workMs: 450 },
  { supervisor: "a patient PM2", env: { pm_id: "0", kill_timeout: "30000" }, killMs: 30_000, workMs: 15_000 },
])("under $supervisor", ({ env, killMs, workMs }) => {
  test.each(Object.keys(kinds))(`a %s of ${workMs} ms ends, writes, and is not repeated`, async (kind) => {
    const work = (node: HearsayNode) => sleep(node, workMs).then(() => node.counter("results").add());
    const { leaveMs, runs, witness, warnings } = await leaveDuring(kind, env, work);
    expect([runs, witness.counter("results").value(), warnings]).toEqual([1, 1n, []]);
    expect(leaveMs).toBeLessThan(workMs + 1000);
  });

  test.each(Object.keys(kinds))("an endless %s is named, and the leave ends before the kill", async (kind) => {
    const { leaveMs, warnings } = await leaveDuring(kind, env, never);
    expect(warnings).toEqual([expect.stringMatching(kind === "job" ? /a run of the job "job"/ : /1 running request/)]);
    expect(leaveMs).toBeLessThan(killMs);
  });
});
