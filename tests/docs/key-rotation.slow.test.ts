/** Runs the key rotations of docs/production/encryption.md, and then restarts all members. */
import { readFileSync } from "node:fs";
import { shellKey } from "@hearsay/node/options/options";
import type { HearsayNode } from "hearsay";
import { optionsFromEnv } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const page = readFileSync(new URL("../../docs/production/encryption.md", import.meta.url), "utf8");
const OLD = Buffer.alloc(32, 1).toString("base64");
const NEW = Buffer.alloc(32, 2).toString("base64");
const STEPS = [
  ["install", NEW],
  ["use", NEW],
  ["remove", OLD],
] as const;
const withFile = { keyringFile: "/keys", disk: { "/keys": JSON.stringify([OLD]) } };

function keysOf(printed: string): readonly string[] {
  const HEARSAY_ENCRYPT_KEY = printed.replace("OLD", OLD).replace("NEW", NEW);
  return optionsFromEnv({ HEARSAY_SEEDS: "127.0.0.1", HEARSAY_ENCRYPT_KEY }).keys!;
}

function loggerFor(warn: (fields: object, text: string) => unknown) {
  return { trace() {}, debug() {}, info() {}, error: warn, warn };
}

test("the three deploys and a fourth fail no request, lose no count, and cause no warning", async () => {
  const deploys = [...page.matchAll(/^\| \d \| `([A-Z,]+)` \|/gm)].map(([, keys]) => keys!);
  expect(deploys).toHaveLength(3);
  const warnings: string[] = [];
  const logger = loggerFor((_, text) => warnings.push(text));
  await using pool = await createTestPool({ nodes: Array(3).fill({ keys: [OLD], logger }) });
  const serving: HearsayNode[] = [];
  const serve = (node: HearsayNode) => {
    node.handle("visit", () =>
      node
        .counter("visits")
        .add(1)
        .then(() => "ok"),
    );
    serving.push(node);
  };
  pool.nodes.forEach(serve);
  const replies: Promise<unknown>[] = [];
  const sendTraffic = async () => {
    for (let turn = 0; turn < 10; turn++) {
      for (const from of serving) for (const to of serving) replies.push(from.request(to.name, "visit").catch(String));
      await pool.advance("200ms");
    }
  };

  for (const printed of [...deploys, deploys.at(-1)!]) {
    for (let replaced = 0; replaced < 3; replaced++) {
      const fresh = await pool.add({ keys: keysOf(printed), logger });
      await pool.until(fresh.ready());
      await pool.until(() => serving.every((node) => node.member(fresh.name)));
      serve(fresh);
      await sendTraffic();
      const left = serving.shift()!.leave();
      await sendTraffic();
      await pool.until(left);
    }
  }

  expect(new Set(await pool.until(Promise.all(replies)))).toEqual(new Set(["ok"]));
  await pool.until(() => serving.every((node) => node.counter("visits").value() === BigInt(replies.length)));
  expect((await pool.until(serving[0]!.keys.list())).keys).toEqual({ [NEW]: 3 });
  expect(warnings).toEqual([]);
});

test("a node warns once, at the step that outdates its configured keys; the other nodes can restart", async () => {
  let step = "";
  const warned: string[] = [];
  const [newFirst, ...nodes] = ["NEW,OLD", "file", "OLD,NEW", "OLD"].map((source) => ({
    ...(source === "file" ? withFile : { keys: keysOf(source) }),
    logger: loggerFor(
      (_, text) => text.includes("unable to rejoin with its configured keys") && warned.push(`${source} at ${step}`),
    ),
  }));
  await using pool = await createTestPool({ disk: "memory", nodes });
  for (const [operation, key] of STEPS) {
    step = operation;
    expect(await pool.until(pool.nodes[0]!.keys[operation](key))).toMatchObject({ ok: true });
    if (operation === "install") await pool.add(newFirst);
    await pool.advance("2m");
  }
  expect(warned).toEqual(["OLD at use", "OLD,NEW at remove"]);
  for (const i of [0, 3]) await pool.restart(i);
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 3));
});

test("each result names a failed member, but no shell and no member that has left", async () => {
  const shell = { ...withFile, [shellKey]: true };
  await using pool = await createTestPool({ disk: "memory", nodes: Array(4).fill(withFile) });
  await pool.add(shell);
  await pool.advance("2s");
  const { keys } = pool.nodes[0]!;
  expect(await pool.until(keys.list())).not.toHaveProperty("failed");
  await pool.until(pool.nodes[3]!.leave());
  for (const i of [2, 4]) pool.crash(i);
  await pool.advance("30s");
  for (const [operation, key] of STEPS)
    expect(await pool.until(keys[operation](key))).toMatchObject({ ok: true, nodes: 2, failed: ["node-2"] });
});
