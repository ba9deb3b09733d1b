/**
 * Later versions must open the state files of protocol revision 5. `stored-aged.tar.gz` has those of a killed member of a test pool:
 * 300 former processes in `state.history`, one addition each in `state` and `state.log`, the key `deleted` in the record of deletions,
 * and the tombstone of `revoked`, which had a time to live. The file `stale` is from before both deletions.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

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
