/** A script that writes and ends without a leave, beside a server, for any runtime. The script uses `dist`. */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { expect, onTestFinished } from "vitest";
import { launch, mayEnd } from "../children.ts";

const common = { bind: "127.0.0.1:0", keys: [Buffer.alloc(32, 7).toString("base64")] };
const library = new URL("../../dist/index.js", import.meta.url).href;

export interface Setup {
  readonly options?: NodeOptions;
  readonly hasStateFile?: boolean;
  /** A command that runs the file in its next argument. Default: Node.js. */
  readonly runtime?: readonly string[];
}

/** The source text can use `node`, `sleep` and `write`, which sets a key and adds to a counter. */
export async function runScript(source: string, { options, hasStateFile, runtime = [process.execPath] }: Setup = {}) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-ending-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const server = await createNode({ ...common, name: "web" });
  onTestFinished(() => server.close());
  const own = { ...common, name: "script", ...(hasStateFile && { stateFile: join(folder, "state") }) };
  const file = join(folder, "script.mjs");
  writeFileSync(
    file,
    `import { setTimeout as sleep } from "node:timers/promises";
    import { createNode } from "${library}";
    const node = await createNode(${JSON.stringify({ ...own, seeds: [`127.0.0.1:${server.port}`], ...options })});
    await node.ready();
    const write = () => Promise.all([node.shared.set("key", "x".repeat(5000)), node.counter("runs").add()]);
    ${source}`,
  );
  const child = mayEnd(launch([...runtime, file]));
  let errors = "";
  child.stderr!.on("data", (text) => (errors += text));
  const [code] = await once(child, "close");
  return { code, errors, server, restart: () => createNode(own) };
}

export async function expectWrites(node: HearsayNode, runs = 1n): Promise<void> {
  const held = () => [String(node.shared.get("key")).length, node.counter("runs").value()];
  await expect.poll(held, { timeout: 10_000 }).toEqual([5000, runs]);
}

/** One listener was added long before the exit, and one in the same tick. */
export async function checkLateListeners(setup: Setup): Promise<void> {
  const source = `
    process.on("exit", () => void node.counter("runs").add());
    await sleep(10);
    process.on("exit", write);
    process.exit(4);`;
  const { code, errors, server, restart } = await runScript(source, { ...setup, hasStateFile: true });
  expect({ code, errors }).toEqual({ code: 4, errors: "" });
  await expectWrites(server, 2n);
  await server.close();
  await using next = await restart();
  await expectWrites(next, 2n);
}
