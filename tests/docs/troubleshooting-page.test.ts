/** docs/agent/troubleshooting.md explains every condition that the log can report, and quotes log lines as the code writes them. */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../..", import.meta.url));
const page = readFileSync(`${root}docs/agent/troubleshooting.md`, "utf8");
const source = ["core", "mesh", "node", "agent", "features", "fleet"]
  .flatMap((name) => sourcesOf(`${root}packages/${name}/src/`))
  .join("\n");
const [, joinErrors, logLines] = page.split(/^## (?:Join errors|By log line)$/m).map(rowsOf);

test("conditions", () => {
  const inCode = [...source.matchAll(/[.#](?:warn|error)\(\s*(?:\{ condition: )?"([a-z-]+)"(?:,| \})/g)].map(
    ([, condition]) => condition!,
  );
  expect(inCode.length).toBeGreaterThan(20);
  const onPage = logLines!.filter((cells) => cells.length === 4).map(([, condition]) => condition!.replaceAll("`", ""));
  expect([...onPage].sort()).toEqual([...new Set(inCode)].sort());
});

test("log lines and errors", () => {
  const quoted = [...joinErrors!, ...logLines!].flatMap(([lines]) =>
    [...lines!.matchAll(/`([^`]+)`/g)].map(([, line]) => line!),
  );
  expect(quoted.length).toBeGreaterThan(30);
  expect(quoted.flatMap((line) => line.split(/…| \(|\)/)).filter((part) => !source.includes(part))).toEqual([]);
});

/** Quoted texts at the start of table rows. */
function rowsOf(text: string): string[][] {
  const rows = text.split("\n").filter((line) => line.startsWith("| `"));
  return rows.map((row) => row.split(" | "));
}

function sourcesOf(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !path.endsWith(".test.ts"))
    .map((path) => readFileSync(`${folder}${path}`, "utf8"));
}
