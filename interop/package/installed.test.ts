/** The installed tarball is an ordinary package: started processes need none of its files, and programs can name its types. */
import { once } from "node:events";
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript-5.4";
import { expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { needsShell } from "../../tests/needs.ts";
import { isFullTier } from "../../tests/tiers.ts";
import { mayEnd } from "../children.ts";
import { Projects, run, serve } from "./projects.ts";

const projects = new Projects();
const node = process.execPath;

test("an agent and a program with isolate work after their package is deleted", needsShell, async () => {
  const folder = await projects.with();
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  cpSync(join(root, "interop/package/installed"), folder, { recursive: true });
  write("agent.json", "{}");
  write("version", "1");
  const token = "a-token-for-this-test-only";
  const flags = [
    ...["bind", "rpc-addr", "http-addr"].map((flag) => `-${flag}=127.0.0.1:0`),
    "-node=agent",
    `-http-token=${token}`,
    "-config-file=agent.json",
    "-rollout-operator=any",
    '-rollout=app=if [ "$HEARSAY_ROLLOUT" = apply ]; then cp "$HEARSAY_FILE" version; else cat version; fi',
  ];
  const agent = await serve(folder, ["node_modules/hearsay/dist/bin.js", "agent", ...flags], { TMPDIR: folder });
  const program = await serve(folder, ["program.mjs"], { TMPDIR: folder });
  const ask = async (url: string, options?: RequestInit) => {
    const answer = await fetch(url, { ...options, headers: { authorization: `Bearer ${token}`, connection: "close" } });
    const text = await answer.text();
    expect(answer.ok, `${url}: ${text}`).toBe(true);
    return text;
  };
  const [, rpcAddress] = /RPC addr: \D*([\d.:]+)/.exec(agent.output())!;
  const command = (name: string, ...words: string[]) =>
    run(folder, node, join(root, "dist/bin.js"), name, `-rpc-addr=${rpcAddress}`, ...words);

  // The program has listed the dashboard's files before they vanish, and the agent has not.
  expect(await ask(program.url)).toContain("<body data-program>");
  rmSync(join(folder, "node_modules"), { recursive: true });

  for (const { url } of [agent, program]) {
    const page = await fetch(url, { headers: { connection: "close" } });
    expect(await page.json()).toMatchObject({ code: "NO_PAGES" });
    expect(await ask(`${url}/metrics`)).toContain("# TYPE hearsay_");
  }
  await ask(`${agent.url}/openapi.json`);
  await command("join", await ask(`${program.url}/address`));

  write("agent.json", '{ "tags": { "config": "reloaded" } } // A comment needs another parser.');
  agent.process.kill("SIGHUP");
  await expect.poll(() => ask(`${agent.url}/v1/members`)).toContain("reloaded");

  await ask(`${agent.url}/v1/files/app?version=2`, { method: "PUT", body: "2" });
  expect(await ask(`${agent.url}/v1/files/app`)).toBe("2");
  await expect.poll(() => ask(`${program.url}/files`)).toBe("app");
  await ask(`${program.url}/roll-out`);
  await expect.poll(() => ask(`${program.url}/version`)).toBe("2");
  await expect.poll(() => readFileSync(join(folder, "version"), "utf8")).toBe("2");

  await ask(`${program.url}/leave`);
  await expect.poll(() => ask(`${agent.url}/v1/members/program`)).toContain('"status":"left"');
  const [[exitCode]] = await Promise.all([once(mayEnd(agent.process), "exit"), command("leave")]);
  expect(exitCode).toBe(0);
});

test("a copy of the package's designs compiles, and the signed pool runs", async () => {
  const folder = await projects.with();
  cpSync(join(folder, "node_modules/hearsay/examples/designs"), folder, { recursive: true });
  symlinkSync(join(root, "node_modules/@types"), join(folder, "node_modules/@types"));
  expect(await run(folder, node, join(root, "node_modules/typescript/bin/tsc"))).toBe("");
  const output = await run(folder, node, "dist/signed-pool/demo.js");
  expect(output).toMatch(/stranger +\| .*no member has accepted this node/);
  expect(output).toMatch(/web-3 +\| members: web-1, web-2, web-3$/m);
});

/** The declarations of each entry point, and the names of its supported exports. The first entry point is `hearsay`. */
function entryPoints() {
  const read = (path: string) => readFileSync(join(root, path), "utf8");
  const paths: Record<string, { require?: { types: string } }> = JSON.parse(read("package.json")).exports;
  return Object.entries(paths).flatMap(([path, { require: files }]) => {
    if (!files) return [];
    const { statements, text } = ts.createSourceFile(files.types, read(files.types), ts.ScriptTarget.Latest, true);
    const names: string[] = /^export \{(.*)\}/m.exec(text)![1]!.match(/\w+/g)!;
    const declared = statements.filter(
      (one) => ts.isInterfaceDeclaration(one) || ts.isTypeAliasDeclaration(one) || ts.isFunctionDeclaration(one),
    );
    const exported = declared.filter((one) => names.includes(one.name!.text) && !ts.getJSDocDeprecatedTag(one));
    return [{ name: `hearsay${path.slice(1)}`, declared, exported }];
  });
}

test("no entry point has a copy of a type of another one", () => {
  const points = entryPoints();
  const owners = new Map(points.flatMap(({ name, exported }) => exported.map((one) => [one.getText(), name])));
  const copies = points.flatMap(({ name, declared }) =>
    declared.filter((one) => (owners.get(one.getText()) ?? name) !== name).map((one) => `${name}: ${one.name!.text}`),
  );
  expect(copies).toEqual([]);
});

const compilers = ["typescript", ...(isFullTier ? ["typescript-5.4"] : [])];

test.each(compilers)("%s writes declarations for all inferred types", async (compiler) => {
  const folder = await projects.with();
  for (const name of ["@types", "socket.io-adapter"])
    symlinkSync(join(root, "node_modules", name), join(folder, "node_modules", name));
  const [main, ...others] = entryPoints().map(({ name, exported }, index) => {
    // A spread makes the compiler name the type of each member, and `parts` the types in a signature.
    const values = exported.map((one) => {
      if (ts.isFunctionDeclaration(one)) return `parts(api.${one.name!.text})`;
      const parameters = one.typeParameters?.map(() => "any");
      return `{ ...object<api.${one.name.text}${parameters ? `<${parameters}>` : ""}>() }`;
    });
    const text = `import * as api from "${name}";
      declare function object<T>(): T extends object ? T : {};
      declare function parts<A extends unknown[], R>(call: (...args: A) => R): [A, R];
      ${values.map((value, i) => `export const value${i} = ${value};`).join("\n")}`;
    const files = [`${index}.mts`, `${index}.cts`];
    for (const file of files) writeFileSync(join(folder, file), text);
    return files;
  });
  const tsc = join(root, "node_modules", compiler, "bin/tsc");
  const flags = "--declaration --emitDeclarationOnly --strict --skipLibCheck --module node16 --types node".split(" ");
  // The other entry points must work in a project that never imports `hearsay`.
  for (const files of [main!, others.flat()]) expect(await run(folder, node, tsc, ...flags, ...files)).toBe("");
});
