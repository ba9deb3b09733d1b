/** A member of another pool gets the address of a failed member: what docs/agent/docker-and-kubernetes.md says about keys and labels. */
import { createNode, type NodeOptions } from "hearsay";
import { test } from "vitest";
import { loopback } from "../loopback.ts";

const keyed = (byte: number) => ({ keys: [new Uint8Array(32).fill(byte)] });
/** Each case has its own address, so that no other case can get the port of its failed member. */
let row = 0;

test.concurrent.for<[string, NodeOptions, NodeOptions, string | undefined]>([
  ["no key and no label", {}, {}, undefined],
  ["the same key", keyed(1), keyed(1), undefined],
  ["a key each", keyed(1), keyed(2), "decrypt-failed"],
  ["a label each", { label: "one" }, { label: "other" }, "label-mismatch"],
])("pools with %s", async ([, one, other, refusal], { expect }) => {
  const host = process.platform === "linux" ? loopback.replace(/^127\.\d+/, `127.${10 + row++}`) : loopback;
  const config = { reconnectIntervalMs: 200, gossipToTheDeadMs: 0 };
  const start = (name: string, options: NodeOptions) =>
    createNode({ name, bind: `${host}:0`, profile: "local", config, ...options });
  await using stays = await start("stays", one);
  await using fails = await start("fails", { ...one, seeds: [`${host}:${stays.port}`] });
  await expect.poll(() => stays.member("fails")?.status).toBe("alive");
  const bind = `${host}:${fails.port}`;
  await fails.close();
  await expect.poll(() => stays.member("fails")?.status).toBe("failed");

  await using stranger = await start("stranger", { ...other, bind });
  if (refusal === undefined) {
    await expect.poll(() => stays.member("stranger")?.status).toBe("alive");
    return;
  }
  await expect.poll(() => stranger.stats().drops[refusal] ?? 0).toBeGreaterThan(2);
  expect([stays.member("stranger"), stranger.member("stays")]).toEqual([undefined, undefined]);
});
