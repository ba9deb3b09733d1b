/** The short form of `fuzz.mjs`: saved inputs, and some new ones. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { bundleFuzzer } from "../../tests/fuzz/instrument.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));

it("no input throws, costs much, or changes a node that refuses it; and every decoder is tested", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-fuzz-"));
  const file = join(folder, "fuzz.mjs");
  await bundleFuzzer(file);
  const { createFuzzer, parseInputs } = (await import(
    pathToFileURL(file).href
  )) as typeof import("../../tests/fuzz/main.ts");
  rmSync(folder, { recursive: true });

  const { fuzzer, members } = createFuzzer(1, root);
  fuzzer.start(parseInputs(readFileSync(join(root, "tests/fuzz/corpus.txt"), "utf8")));
  for (let i = 0; i < 5000; i++) fuzzer.step();
  for (const member of members) expect(member.compared).toBeGreaterThan(10);
  const untested = exportedDecoders().filter((name) => !fuzzer.functions.has(name));
  expect(untested, "decoders without a target in tests/fuzz/decoders.ts").toEqual([]);
});

/** Names of the functions that read input from members, from RPC clients, and from the local network. */
function exportedDecoders(): readonly string[] {
  const protocols = ["features/src", "fleet/src"]
    .flatMap((top) => readdirSync(join(root, "packages", top)).map((name) => `${top}/${name}/protocol`))
    .filter((folder) => existsSync(join(root, "packages", folder)));
  const pure = ["wire/src", "serf/src", "mesh/src", ...protocols];
  const folders = [...pure, "agent/src/rpc", "agent/src/discovery"];
  return folders.flatMap((folder) => {
    const path = join(root, "packages", folder);
    const files = readdirSync(path, { recursive: true, encoding: "utf8" }).filter((name) =>
      /(?<!\.test)\.ts$/.test(name),
    );
    return files.flatMap((name) =>
      [...readFileSync(join(path, name), "utf8").matchAll(/^export (?:function|const) (decode[A-Z]\w*)/gm)].map(
        ([, found]) => found!,
      ),
    );
  });
}
