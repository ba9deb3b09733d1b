/** What the health, the log and the metrics of a node say about its own admission, and about changes of its keys. */

import { createHash } from "node:crypto";
import { checkStart } from "@hearsay/node/options/check-start";
import { features } from "@hearsay/node/testing/all-features";
import { expect, test } from "vitest";
import type { NodeOptions } from "../api.ts";
import type { HearsayNode, Logger } from "../index.ts";
import { createTestPool } from "./test-pool.ts";

const enforce = { signedClaims: "enforce" } as const;
const day = 86_400_000;

function recorder(): [string[], Logger] {
  const lines: string[] = [];
  const note = (fields: object, text: string) => void lines.push(`${text} ${JSON.stringify(fields)}`);
  return [lines, { trace() {}, debug() {}, info: note, warn: note, error: note }];
}

const reasonsOf = (node: HearsayNode) =>
  node
    .health()
    .reasons.map(({ code, message }) => `${code}: ${message}`)
    .join("\n");

/** A ticket with this end. Only members with an authority check its signature. */
function ticketUntil(ms: number): string {
  const bytes = Buffer.alloc(70);
  bytes.writeUIntBE(ms, 0, 6);
  return bytes.toString("base64url");
}

test("a process that has lost its key is not ready, its predecessor fails, and it is ready when the name is released", async () => {
  const [lines, logger] = recorder();
  await using pool = await createTestPool({ nodes: [enforce, enforce, { ...enforce, name: "c", logger }] });
  const others = pool.nodes.slice(0, 2);
  await pool.until(pool.nodes[2]!.close());
  const next = await pool.restart(2, { wait: false });
  await pool.until(() => others.every((node) => node.member("c")?.status === "failed"), "30s");
  expect(next.health().ready).toBe(false);
  expect(reasonsOf(next)).toMatch(
    /refused: no member has accepted this node: the node name is registered to a different key/,
  );
  expect(lines.join("\n")).toMatch(/no member has accepted this node: the node name is registered to a different key/);
  for (const node of others) await node.identity.forget("c");
  await pool.until(() => next.health().ready && others.every((node) => node.member("c")?.status === "alive"), "60s");
});

test("a ticket warns from a week before its end, and again at its end", async () => {
  await using pool = await createTestPool({ nodes: 1 });
  const start = async (leftMs: number) => {
    const [lines, logger] = recorder();
    const node = await pool.add(
      { signedClaims: "observe", admissionTicket: ticketUntil(pool.now() + leftMs), logger },
      { wait: false },
    );
    const metric = () =>
      node.metrics().find(({ name }) => name === "hearsay_ticket_remaining_seconds")!.samples[0]!.value;
    return { node, metric, warnings: () => lines.filter((line) => line.includes("ticket")).join("\n") };
  };
  const [early, late] = [await start(7 * day + 60_000), await start(60_000)];
  await pool.until(early.node.ready());
  expect([reasonsOf(early.node), early.warnings()]).toEqual(["", ""]);
  expect(late.warnings()).toMatch(/expires within an hour/);
  await pool.advance("90s");
  expect(reasonsOf(early.node)).toMatch(/^ticket: .*expires in 167 h/);
  expect(early.metric()).toBeLessThan(604_800);
  expect([late.node.health().ready, late.metric() < 0]).toEqual([true, true]);
  expect(late.warnings()).toMatch(/has expired/);
});

test.each([
  [8, 0],
  [6, 1],
  [-1, 1],
])("the check of options with a ticket for %i days has %i warnings", async (days, count) => {
  const [lines, logger] = recorder();
  expect(
    await checkStart(
      {
        name: "a",
        bind: "127.0.0.1",
        ...enforce,
        admissionTicket: ticketUntil(Date.now() + days * day),
        logger,
      } as NodeOptions,
      features,
    ),
  ).toEqual([]);
  expect(lines.filter((line) => line.includes("admission ticket"))).toHaveLength(count);
});

test.each(["off", "enforce"] as const)(
  "with %s, each change of the keyring is logged once, without the key",
  async (signedClaims) => {
    const [old, next] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
    const [lines, logger] = recorder();
    const common = { signedClaims, keys: [old], unsignedMembers: signedClaims === "off" ? [] : ["plain"] };
    await using pool = await createTestPool({
      nodes: [
        { ...common, name: "a" },
        { ...common, logger },
        { name: "plain", keys: [old] },
      ],
    });
    const { keys } = pool.nodes[0]!;
    for (const step of [
      () => keys.install(next),
      () => keys.install(next),
      () => keys.use(next),
      () => keys.remove(old),
      () => keys.list(),
    ])
      expect((await pool.until(step())).ok).toBe(true);
    const print = (key: Buffer) => createHash("sha256").update(key).digest("hex").slice(0, 16);
    const log = lines.join("\n");
    expect(log.match(/(?<=fingerprint )\w+ was .* by "a"/g)).toEqual(
      [`${print(next)} was installed`, `${print(next)} was made primary`, `${print(old)} was removed`].map(
        (text) => `${text} by "a"`,
      ),
    );
    for (const key of [old, next])
      for (const form of ["base64", "hex"] as const) expect(log).not.toContain(key.toString(form));
    for (const caveat of [
      "plain cannot sign key queries",
      "set listedMembersOnly or authorityKey",
      "record the pool's traffic",
    ])
      expect(log.includes(caveat), caveat).toBe(signedClaims === "enforce");
  },
);
