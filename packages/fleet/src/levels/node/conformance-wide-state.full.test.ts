/** Shared keys and counters of all zones, of nodes in this thread and isolated: see `conformance.full.test.ts`. */

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HearsayNode } from "hearsay/api";
import { afterEach, describe, expect, test } from "vitest";
import { freePort, loopback } from "../../../../../tests/loopback.ts";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { Nodes, outcome, variants } from "../../../../node/src/testing/variants.ts";

const all = { scope: "all" } as const;

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  const folder = mkdtempSync(join(tmpdir(), "hearsay-wide-"));
  afterEach(async () => {
    await nodes.close();
    rmSync(folder, { recursive: true, force: true });
  });

  here("they reach the other zone, and survive a restart of all nodes", async () => {
    const binds = [`${loopback}:${await freePort()}`, `${loopback}:${await freePort()}`];
    const start = (zone: string, bind: string) =>
      nodes.start("web-1", {
        tags: { zone },
        levels: { bind, seeds: binds },
        stateFile: join(folder, zone),
      });
    const startAll = () => Promise.all([start("eu", binds[0]!), start("us", binds[1]!)]);
    const [eu, us] = await startAll();
    const changes: string[] = [];
    const reading = (async () => {
      for await (const { key, after, writer, isLocal } of us.shared.watch("", all))
        changes.push(`${key} ${after} ${writer} ${isLocal}`);
    })();
    await eu.shared.set("version", 2, all);
    await eu.counter("jobs", all).add(3);
    const isComplete = (node: HearsayNode, jobs: bigint) =>
      node.shared.get("version", all) === 2 && node.counter("jobs", all).value() === jobs;
    expect(isComplete(eu, 3n)).toBe(true);
    await until(() => isComplete(us, 3n));
    await us.counter("jobs", all).add(4);
    await until(() => isComplete(eu, 7n));
    expect(us.counter("jobs", all).contribution("web-1.eu")).toBe(3n);
    expect(await outcome(() => us.shared.set("x", "y".repeat(70_000), all))).toBe("VALUE_TOO_LARGE");
    expect([eu.shared.count(), eu.counters(), eu.counters(all)]).toEqual([0, [], ["jobs"]]);
    await nodes.close();
    await reading;
    expect(existsSync(join(folder, "eu.all"))).toBe(true);
    expect(changes).toEqual(["version 2 web-1.eu false"]);
    expect(await outcome(() => eu.shared.set("x", 1, all))).toBe("CLOSED");

    for (const node of await startAll()) expect(isComplete(node, 7n)).toBe(true);
  });

  here("a joiner has them when it is ready", async () => {
    const place = { tags: { zone: "eu" }, levels: { bind: `${loopback}:${await freePort()}`, seeds: [], bridges: 0 } };
    const first = await nodes.start("web-1", place);
    await first.shared.set("version", 2, all);
    await first.counter("jobs", all).add(3);
    const joiner = await nodes.start("web-2", { ...place, seeds: [`${first.address}:${first.port}`] });
    await joiner.ready();
    expect([joiner.shared.get("version", all), joiner.counter("jobs", all).value()]).toEqual([2, 3n]);
  });

  here("a node that closes hands them to the other zone", async () => {
    const binds = [`${loopback}:${await freePort()}`, `${loopback}:${await freePort()}`];
    const start = (zone: string, bind: string) =>
      nodes.start("web-1", { tags: { zone }, levels: { bind, seeds: binds } });
    const [eu, us] = await Promise.all([start("eu", binds[0]!), start("us", binds[1]!)]);
    await us.shared.set("greeting", 1, all);
    await until(() => eu.shared.count(all) === 1, "the other zone");
    await Promise.all([eu.shared.set("import", "done", all), eu.counter("imports", all).add()]);
    await eu.close();
    await until(() => us.shared.count(all) === 2 && us.counter("imports", all).value() === 1n, "the last writes");
  });
});
