// @ts-check
/**
 * Bundles the fuzzer with the sources, and changes the code under test on the way: each branch counts its runs (`coverage.ts`),
 * and private fields become ordinary ones, so that `digest.ts` can read the whole state of a machine.
 */
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { parseAst } from "rolldown/parseAst";

const packages = fileURLToPath(new URL("../../packages/", import.meta.url));
const coverage = fileURLToPath(new URL("./coverage.ts", import.meta.url));
/** The decoders of the protocols, the machines, and the RPC and greetings of the agent. */
const underTest =
  /packages\/(?:(?:core|wire|serf|mesh)\/src|node\/src\/values|agent\/src\/(?:rpc|operations|discovery|health)|(?:features|fleet)\/src\/(?:[\w-]+\/(?:protocol|agent)|(?:state|counters)\/node))\/.*\.ts$/;

/** @param {string} file where to write the bundle */
export async function bundleFuzzer(file) {
  const build = await rolldown({
    input: fileURLToPath(new URL("./main.ts", import.meta.url)),
    platform: "node",
    treeshake: false,
    plugins: [
      {
        name: "instrument",
        // The sources, as in vitest.config.ts, so that the fuzzer needs no build.
        resolveId(id) {
          const [, name, file = "index"] = /^@hearsay\/(\w+)(?:\/(.+))?$/.exec(id) ?? [];
          return name === undefined ? undefined : `${packages}${name}/src/${file}.ts`;
        },
        transform: (code, id) => (underTest.test(id) ? { code: instrument(code, id), map: null } : undefined),
      },
    ],
  });
  await build.write({ file, codeSplitting: false });
}

/** @typedef {{ type: string, start: number, end: number } & Record<string, any>} Node */

/** @param {string} code
 *  @param {string} id */
function instrument(code, id) {
  /** @type {{ at: number, text: string, skip: number }[]} */
  const edits = [];
  /** @type {Record<number, string>} */
  const names = {};
  /** @type {Set<string>} */
  const texts = new Set();
  /** @type {number[]} */
  const starts = [];
  const hasFieldTables = code.includes("field.struct");
  const insert = (/** @type {number} */ at, /** @type {string} */ text, skip = 0) => edits.push({ at, text, skip });
  const hit = (/** @type {number} */ at) => `$hit($first + ${starts.push(at) - 1})`;
  const wrapExpression = (/** @type {Node} */ node) => {
    insert(node.start, `(${hit(node.start)}, `);
    insert(node.end, ")");
  };
  const wrapStatement = (/** @type {Node | null} */ node) => {
    if (!node || node.type === "BlockStatement") return;
    insert(node.start, `{ ${hit(node.start)}; `);
    insert(node.end, " }");
  };

  /** @param {Node} node
   *  @param {Node | undefined} parent */
  const visit = (node, parent) => {
    switch (node.type) {
      case "BlockStatement":
        insert(node.start + 1, `${hit(node.start)};`);
        break;
      case "FunctionDeclaration":
        // The next branch is that of the body, unless a parameter has a default value with branches.
        if (parent?.type === "ExportNamedDeclaration" && node.body) names[starts.length] = node.id.name;
        break;
      case "VariableDeclarator":
        // A decoder that is made from a field table has no body in its file, so a wrapper counts its runs.
        if (parent?.kind === "const" && /^decode[A-Z]/.test(node.id.name) && node.init?.type === "CallExpression") {
          names[starts.length] = node.id.name;
          insert(node.init.start, `(($decode) => ($bytes) => (${hit(node.start)}, $decode($bytes)))(`);
          insert(node.init.end, ")");
        }
        break;
      case "Property":
        // The keys of a field table have a capital initial on the wire.
        if (hasFieldTables && node.key.name) texts.add(node.key.name[0].toUpperCase() + node.key.name.slice(1));
        break;
      case "IfStatement":
        wrapStatement(node.consequent);
        wrapStatement(node.alternate);
        break;
      case "ForStatement":
      case "ForOfStatement":
      case "ForInStatement":
      case "WhileStatement":
        wrapStatement(node.body);
        break;
      case "SwitchCase":
        if (node.consequent.length > 0) insert(node.consequent[0].start, `${hit(node.start)}; `);
        break;
      case "ConditionalExpression":
        wrapExpression(node.consequent);
        wrapExpression(node.alternate);
        break;
      case "LogicalExpression":
        wrapExpression(node.right);
        break;
      case "ArrowFunctionExpression":
        if (node.body.type !== "BlockStatement") wrapExpression(node.body);
        break;
      case "NewExpression":
        if (/^(?:\w+\d+)?Array$/.test(node.callee.name ?? "") && node.arguments.length === 1) {
          insert(node.arguments[0].start, "$allocate(");
          insert(node.arguments[0].end, ")");
        }
        break;
      case "Literal":
        if (/^\w[\w-]{0,23}$/.test(node.value)) texts.add(String(node.value));
        break;
      case "PrivateIdentifier":
        insert(node.start, "$$", 1);
        break;
    }
    for (const [key, child] of Object.entries(node)) {
      if (key === "typeAnnotation" || key === "returnType" || key === "typeParameters") continue;
      for (const each of Array.isArray(child) ? child : [child]) if (each?.type) visit(each, node);
    }
  };
  visit(/** @type {any} */ (parseAst(code, { lang: "ts" }, id)), undefined);

  // Stable: of two insertions at one place, the outer one comes first.
  edits.sort((a, b) => a.at - b.at);
  let text = "";
  let from = 0;
  for (const edit of edits) {
    text += code.slice(from, edit.at) + edit.text;
    from = edit.at + edit.skip;
  }
  const lines = linesOf(code, starts);
  const path = id.slice(packages.length);
  const head =
    `import { allocate as $allocate, hit as $hit, register as $register } from ${JSON.stringify(coverage)};` +
    `const $first = $register(${[path, lines, names, [...texts]].map((part) => JSON.stringify(part))});`;
  return head + text + code.slice(from);
}

/** The lines of ascending or nearly ascending offsets.
 *  @param {string} code
 *  @param {readonly number[]} offsets */
function linesOf(code, offsets) {
  const ends = [...code.matchAll(/\n/g)].map(({ index }) => index);
  return offsets.map((offset) => {
    let [low, high] = [0, ends.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (ends[middle] < offset) low = middle + 1;
      else high = middle;
    }
    return low + 1;
  });
}
