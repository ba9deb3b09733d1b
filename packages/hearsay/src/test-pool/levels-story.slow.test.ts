/**
 * Zones and regions as their nodes report and log them, recorded in `levels-story.txt`. After an intended change,
 * `npm test -- story -u` writes the new text.
 */

import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions } from "./api.ts";
import { createTestPool } from "./test-pool.ts";
import { Story, show } from "./testing/story.ts";

test("three zones in two regions", async () => {
  const story = new Story();
  // Omits the contacts with seeds, the debug lines of the upper pool and the leaver's tag `hs-drain`, which depend on timing.
  const kept = /^(?!.*(seed|debug: levels|member-update: eu-0))/;
  const zone = (name: string, count: number, region: string, options: TestNodeOptions = {}): TestNodeOptions[] =>
    Array.from({ length: count }, (_, i) => ({
      name: `${name}-${i}`,
      tags: { zone: name },
      levels: { bridges: 1, region },
      ...(i === 1 ? { logger: story.logger(`${name}-${i}`) } : {}),
      ...options,
    }));
  const nodes = [...zone("eu", 3, "europe"), ...zone("uk", 2, "europe"), ...zone("us", 2, "america")];
  const pool = await createTestPool({ nodes, seed: 4 });
  const [eu0, eu1, eu2, uk0, uk1, us0, us1] = pool.nodes as [HearsayNode, ...HearsayNode[]] & HearsayNode[];
  for (const event of ["remote-failed", "remote-returned", "zone-lost", "zone-returned"] as const)
    eu1!.on(event, (about: object) => story.note(`eu-1 gets ${event} ${show(about)}`));
  for (const node of [eu1!, uk1!, us1!]) {
    node.on("user-event", ({ name, zone: from }) => story.note(`${node.name} gets the event ${name} of ${from}`));
    node.on("shared-change", ({ key, after }) => story.note(`${node.name} gets the key ${key}: ${show(after)}`));
  }
  const call = story.caller(pool);

  await pool.advance("12s");
  await call("zones", () => eu1!.zones());
  for (const scope of ["zone", "region", "all"] as const) {
    await call(`event, ${scope}`, () => eu2!.userEvent(`to-${scope}`, "", { scope }));
    await call(`key, ${scope}`, () => eu2!.shared.set(`k-${scope}`, scope, { scope }));
    await call(`count, ${scope}`, () => eu2!.counter("visits", { scope }).add(2));
  }
  await pool.advance("8s");
  const counts = (node: HearsayNode) =>
    (["zone", "region", "all"] as const).map((scope) => node.counter("visits", { scope }).value());
  await call("counts", () => [eu1!, uk1!, us1!].map(counts));
  await call("keys", () =>
    [eu1!, uk1!, us1!].map((node) =>
      (["zone", "region", "all"] as const).map((scope) => node.shared.entries("", { scope }).map(({ key }) => key)),
    ),
  );
  await call("deleted key", () => uk0!.shared.delete("k-all", { scope: "all" }));
  await call("deleted counter", () => uk0!.counter("visits", { scope: "region" }).delete());

  story.section("Faults", kept);
  pool.crash(5);
  await pool.advance("8s");
  pool.crash(6);
  await pool.advance("25s");
  await call("zones without one", () => eu1!.zones());
  await call("health", () => eu1!.health());
  await pool.restart(5);
  await pool.advance("20s");
  await call("leave of the bridge", () => eu0.leave());
  await pool.advance("10s");
  await call("zones", () => eu1!.zones());
  await call("metrics", () =>
    eu1!
      .metrics()
      .filter(({ name }) => /zone|region|bridge$/.test(name))
      .flatMap(({ samples }) => samples.map(({ name, labels, value }) => `${name} ${show(labels)} ${value}`)),
  );
  await call("drops", () => eu1!.stats().drops);
  expect(us0!.name).toBe("us-0");

  story.section("Wrong settings", kept);
  await call(
    "another region",
    async () => (await pool.add({ ...zone("uk", 1, "america")[0]!, name: "uk-9", logger: story.logger("uk-9") })).name,
  );
  await pool.advance("6s");
  await call("change of the zone", () => uk1!.setTags({ zone: "us" }));
  await pool.close();
  await expect(story.text()).toMatchFileSnapshot("levels-story.txt");
});
