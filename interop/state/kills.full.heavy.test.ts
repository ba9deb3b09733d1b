/**
 * Processes with state files write, delete, count and reset, and are all killed at random instants. After each restart, each key and
 * counter has the result of its last resolved call, or of the call that the kill has interrupted. In half of the rounds, the nodes have a full
 * thread pool.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Rng } from "@hearsay/core";
import { expect, onTestFinished, test } from "vitest";
import { reserveSubnet } from "../../tests/loopback.ts";
import { seedShift } from "../../tests/seeds.ts";
import { isFullTier } from "../../tests/tiers.ts";
import { mendedMs, sleep, waitFor } from "../harness.ts";
import { type Call, type Member, startMembers } from "./killed-pool.ts";

const rounds = isFullTier ? 200 : 8;
/** A round takes about 5 s, and up to a minute on a busy machine. The last check has its own limit, and explains its failure. */
const timeout = (rounds + 1) * 60_000 + mendedMs;

type Value = string | number | undefined;

/** A key or a counter that one member changes, one call at a time. */
interface Item {
  readonly name: string;
  readonly scope: Call["scope"];
  readonly isCounter: boolean;
  /** The result of the last resolved call, and the result of the running call. */
  allowed: readonly Value[];
}

const itemsOf = (member: number): Item[] =>
  Array.from({ length: 48 }, (_, i) => {
    const isCounter = i % 3 === 0;
    return { name: `${member}-${i}`, scope: i % 2 ? "all" : "zone", isCounter, allowed: [isCounter ? 0 : undefined] };
  });

const read = (member: Member, { name, scope, isCounter }: Item) =>
  member.call({ action: isCounter ? "total" : "get", name, scope }) as Promise<Value>;

const brief = (value: Value) => (typeof value === "string" ? value.trim() : value);

/** Draws a call, and returns it with its result. */
function nextCall({ name, scope, isCounter, allowed }: Item, text: string, rng: Rng): [Call, Value] {
  if (isCounter && rng.below(20) === 0) return [{ action: "reset", name, scope }, 0];
  if (isCounter) return [{ action: "add", name, scope }, Number(allowed[0]) + 1];
  if (rng.below(3) === 0) return [{ action: "delete", name, scope }, undefined];
  return [{ action: "set", name, scope, value: text }, text];
}

test(`no resolved call is lost in ${rounds} kills of all members`, { timeout }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-kills-"));
  const subnet = reserveSubnet();
  const rng = new Rng(1 + seedShift);
  const items = [0, 1, 2].map(itemsOf);
  let members: Member[] = [];
  let texts = 0;
  onTestFinished(async () => {
    await Promise.all(members.map((member) => member.kill()));
    rmSync(folder, { recursive: true });
  });

  async function restartAndCheck(round: number): Promise<void> {
    // With the short interval, kills also interrupt saves.
    members = await startMembers(folder, subnet, round % 2 ? 100 : 10_000, round % 8 < 4 ? "full" : "idle");
    for (const [i, member] of members.entries())
      for (const item of items[i]!) {
        const value = await read(member, item);
        expect(item.allowed.map(brief), `${item.name} before round ${round}`).toContain(brief(value));
        item.allowed = [value];
      }
  }

  for (let round = 0; round < rounds; round++) {
    await restartAndCheck(round);
    // Large values fill the log of the keys.
    const bytes = round % 4 < 2 ? 10 : 60_000;
    await Promise.all(
      members.map(async (member, i) => {
        let isKilled = false;
        const begun = new Set<Item>();
        const changing = items[i]!.map(async (item) => {
          while (!isKilled) {
            const [call, result] = nextCall(item, String(++texts).padEnd(bytes), rng);
            item.allowed = [item.allowed[0], result];
            await member.call(call);
            item.allowed = [result];
            begun.add(item);
          }
        });
        const ended = Promise.all(changing.map((loop) => loop.catch((error) => isKilled || Promise.reject(error))));
        const progress = waitFor(
          () => begun.size === changing.length,
          mendedMs,
          () => `member ${i} has changed ${begun.size} items`,
        );
        await Promise.race([progress, ended]);
        await sleep(rng.below(600));
        isKilled = true;
        await Promise.all([member.kill(), ended]);
      }),
    );
  }

  await restartAndCheck(rounds);
  for (const member of members)
    for (const item of items.flat())
      await expect
        .poll(async () => brief(await read(member, item)), { timeout: mendedMs, message: item.name })
        .toBe(brief(item.allowed[0]));
});
