/**
 * Later versions must read values beyond JSON and the marks of deleted counters, from the state file and from its logs. The folder `killed`
 * of each archive has the files of a member that made the same changes before and after its last save: see `write-samples.mjs`.
 */
import { createTestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { sampleValues } from "./sample-values.mjs";
import { storedFile, versionsSince } from "./samples.ts";

describe.each(versionsSince("0.14.0"))("%s", (version) => {
  test.each([
    { files: ["state"], prefixes: ["saved"], later: "10m" },
    { files: ["state", "state.keys", "state.log"], prefixes: ["logged", "saved"], later: "10m" },
    { files: ["state", "state.keys", "state.log"], prefixes: ["logged", "saved"], later: "87600h" },
  ])("$files hold the changes $prefixes after $later", async ({ files, prefixes, later }) => {
    await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile: "/state" }] });
    pool.crash(0);
    pool.setClock(0, later);
    for (const name of files) pool.disk(0).write(`/${name}`, storedFile(version, `killed/${name}`));
    const node = await pool.restart(0);

    const expected = prefixes.flatMap((prefix) => [
      ...Object.entries(sampleValues).map(([kind, value]) => [`${prefix}/${kind}`, value]),
      ...(later === "10m" ? [[`${prefix}/expiring`, true]] : []),
    ]);
    const keys = node.shared.entries().map(({ key, value }) => [key, value]);
    expect(Object.fromEntries(keys)).toStrictEqual(Object.fromEntries(expected));
    const totals = node.counters().map((name) => [name, node.counter(name).value()]);
    expect(totals).toEqual(prefixes.map((prefix) => [`${prefix}/reset`, 2n]));
    expect(node.health().reasons).toEqual([]);
  });
});
