/** docs/reference/warnings.md explains every condition and process warning. It and docs/production/troubleshooting.md quote texts as the code writes them. */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../..", import.meta.url));
const page = readFileSync(`${root}docs/production/troubleshooting.md`, "utf8");
const source = ["core", "mesh", "node", "agent", "features", "fleet"]
  .flatMap((name) => sourcesOf(`${root}packages/${name}/src/`))
  .join("\n");
const joinErrors = firstCellsOf(/^### Join errors$(.*?)^#/ms.exec(page)![1]!);
const signs = firstCellsOf(readFileSync(`${root}docs/reference/warnings.md`, "utf8")).flatMap((cell) =>
  cell.split("<br>"),
);
const logLines = signs
  .filter((sign) => sign.startsWith("Log"))
  .map((sign) => {
    const [, condition, texts] = /^Log(?: `([a-z-]+)`)?: (`.+`)$/.exec(sign)!;
    return { condition, texts: texts! };
  });

test("conditions", () => {
  const inCode = [...source.matchAll(/[.#](?:warn|error)\(\s*(?:\{ condition: )?"([a-z-]+)"(?:,| \})/g)].map(
    ([, condition]) => condition!,
  );
  expect(inCode.length).toBeGreaterThan(20);
  const onPage = logLines.flatMap(({ condition }) => condition ?? []);
  expect([...onPage].sort()).toEqual([...new Set(inCode)].sort());
});

test("log lines and errors", () => {
  const quoted = [...joinErrors, ...logLines.map(({ texts }) => texts)].flatMap((lines) =>
    [...lines.matchAll(/`([^`]+)`/g)].map(([, line]) => line!),
  );
  expect(quoted.length).toBeGreaterThan(30);
  expect(quoted.flatMap((line) => line.split(/…| \(|\)/)).filter((part) => !source.includes(part))).toEqual([]);
  // The parts around an ellipsis must belong to one message.
  const lines = source.split("\n");
  const isInOneLine = (text: string) => lines.some((line) => text.split("…").every((part) => line.includes(part)));
  expect(quoted.filter((text) => text.includes("…") && !isInOneLine(text))).toEqual([]);
});

test("process warnings", () => {
  const codesOf = (text: string) => text.match(/HEARSAY_\w+/g)!.sort();
  expect(codesOf(signs.join())).toEqual(codesOf(/export type WarningCode =(.*?);/s.exec(source)![1]!));
});

function firstCellsOf(text: string): string[] {
  return [...text.matchAll(/^\| (.*?) \|/gm)].map(([, cell]) => cell!);
}

function sourcesOf(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !path.endsWith(".test.ts"))
    .map((path) => readFileSync(`${folder}${path}`, "utf8"));
}
