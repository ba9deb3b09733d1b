/**
 * Later versions must open the state files of protocol revision 5. `stored-aged.tar.gz` has those of a killed member of a test pool:
 * 300 former processes in `state.history`, one addition each in `state` and `state.log`, the key `deleted` in the record of deletions,
 * and the tombstone of `revoked`, which had a time to live. The file `stale` is from before both deletions.
 * The folder `aged` of each release from `stored-0.5.0.tar.gz` on has such files, and the record of a daily job: see `write-samples.mjs`.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { schedule } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { storedFile, versionsSince } from "./samples.ts";

const input = readFileSync(new URL("stored-aged.tar.gz", import.meta.url));
const diskWith = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [`/${name}`, execFileSync("tar", ["-xzOf", "-", name], { input })]));

test.each(["10m", "87600h"])("the counts and deletions of an aged member are whole after %s", async (later) => {
  await using pool = await createTestPool({
    disk: "memory",
    nodes: [{ stateFile: "/stale" }, { stateFile: "/state" }],
  });
  for (const [i, files] of [diskWith("stale"), diskWith("state", "state.log", "state.history")].entries()) {
    pool.crash(i);
    pool.setClock(i, later);
    for (const [path, content] of Object.entries(files)) pool.disk(i).write(path, content);
  }
  expect((await pool.restart(0)).shared.get("deleted")).toBe(true);
  await pool.restart(1);
  await pool.advance("30s");
  for (const node of pool.nodes) {
    expect(node.shared.entries().map(({ key }) => key)).toEqual(["kept", "lone"]);
    const orders = node.counter("orders/0");
    expect([orders.value(), orders.contribution("web-299"), orders.contribution("stored")]).toEqual([307n, 1n, 7n]);
  }
  expect(
    pool
      .disk(1)
      .paths()
      .filter((path) => path.includes("damaged")),
  ).toEqual([]);
});

test("a state file with the field hadHistory is whole", async () => {
  const content = readFileSync(new URL("stored-history/state", import.meta.url));
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile: "/s", disk: { "/s": content } }] });
  const node = pool.nodes[0]!;
  expect([node.shared.get("kept"), node.counter("visits").value()]).toEqual([1, 7n]);
  expect(new TextDecoder().decode(pool.disk(0).read("/s"))).toContain('"hadHistory":true');
});

describe.each(versionsSince("0.5.0"))("%s", (version) => {
  test.each([
    ["27h", []],
    ["75h", ["2026-01-04T00:00:00.000Z"]],
    ["87601h", ["2035-12-30T00:00:00.000Z"]],
  ])("the counts, deletions and job records are whole after %s", async (later, missedTicks) => {
    await using pool = await createTestPool({
      disk: "memory",
      nodes: [{ stateFile: "/stale" }, { stateFile: "/state" }],
    });
    for (const [i, names] of [["stale"], ["state", "state.log", "state.history"]].entries()) {
      pool.crash(i);
      pool.setClock(i, later);
      for (const name of names) pool.disk(i).write(`/${name}`, storedFile(version, `aged/${name}`));
    }
    expect((await pool.restart(0)).shared.get("deleted")).toBe(true);
    const ticks: string[] = [];
    schedule(await pool.restart(1), "report", { everyMs: 86_400_000 }, ({ time }) => ticks.push(time.toISOString()));
    await pool.advance("30s");
    expect(ticks).toEqual(missedTicks);
    for (const node of pool.nodes) {
      expect(node.shared.entries().map(({ key }) => key)).toEqual(["kept"]);
      const orders = node.counter("orders");
      expect([orders.value(), orders.contribution("web-0"), orders.contribution("stored")]).toEqual([307n, 1n, 7n]);
    }
  });
});
