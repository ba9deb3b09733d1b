/** Two copies of the built library in one process, as Next.js makes them, and a module that runs again, as after a hot reload. */
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { loopback } from "../../tests/loopback.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "hearsay-copies-"));

beforeAll(() => {
  for (const copy of ["one", "two", "newer"]) cpSync(join(root, "dist"), join(folder, copy), { recursive: true });
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  const file = join(folder, "newer/chunks/settings.js");
  writeFileSync(file, readFileSync(file, "utf8").replace(/(VERSION = ")[^"]+/, "$199.0.0"));
});
afterAll(() => rmSync(folder, { recursive: true }));

/** Runs a program in which `one` and `two` are the two copies. */
function run(program: string) {
  const imports = 'import * as one from "./one/index.js"; import * as two from "./two/index.js";';
  const args = ["--input-type=module", "-e", `${imports}\n${program}\nprocess.exit();`];
  return promisify(execFile)(process.execPath, args, { cwd: folder });
}

test.each([false, true])("stores and adapters of both copies serve one node, isolate: %s", async (isolate) => {
  const { stdout } = await run(`
    import { Server } from "socket.io";
    const start = (name, seeds) => one.createNode({ name, seeds, bind: "127.0.0.1:0", isolate: ${isolate} });
    const a = await start("a", []);
    for (const copy of ["two", "one", "two"]) {
      const { expressStore } = await import("./" + copy + "/rate-limit.js");
      console.log((await expressStore(a).increment("client")).totalHits);
    }
    const b = await start("b", ["127.0.0.1:" + a.port]);
    const [first, second] = await Promise.all([[a, "one"], [b, "two"]].map(async ([node, copy]) => {
      const io = new Server({ adapter: (await import("./" + copy + "/socket.io.js")).createAdapter(node) });
      await io.of("/").adapter.init();
      return io;
    }));
    first.on("ping", (answer) => answer("pong"));
    console.log(await second.serverSideEmitWithAck("ping"));`);
  expect(stdout).toBe("1\n2\n3\n[ 'pong' ]\n");
});

test("an error of one copy is a NodeError of the other, but no instance of a subclass", async () => {
  const { stdout } = await run(`
    class Special extends two.NodeError {}
    const error = await one.createNode({ bind: 5 }).catch((error) => error);
    const special = new Special("CLOSED", "closed");
    console.log(error instanceof two.NodeError, special instanceof Special, special instanceof one.NodeError);
    console.log(error instanceof Special, [new Error(), null, "text"].some((value) => value instanceof two.NodeError));`);
  expect(stdout).toBe("true true true\nfalse false\n");
});

test("a store and an adapter refuse a node of another version, and name theirs", async () => {
  const { stdout } = await run(`
    import { Server } from "socket.io";
    import { expressStore } from "./newer/rate-limit.js";
    import { createAdapter } from "./newer/socket.io.js";
    const node = await one.createNode({ name: "a", bind: "127.0.0.1:0" });
    for (const use of [() => expressStore(node), () => new Server({ adapter: createAdapter(node) })])
      try { use(); } catch ({ code, message }) { console.log(code, message); }`);
  expect(stdout).toMatch(/^(UNSUPPORTED .* 99\.0\.0.*\n){2}$/);
});

test("a second unnamed node in one range is reported, unless the first one has ended", async () => {
  const { stdout } = await run(`
    process.on("warning", ({ code }) => console.log(code));
    const bind = "${loopback}:7946-7949";
    const start = async (copy, name) => {
      const node = await copy.createNode({ bind, name });
      await new Promise(setImmediate);
      console.log("started");
      return node;
    };
    await (await start(one)).close();
    globalThis.first = await start(one);
    await start(one, "named");
    await start(two);`);
  expect(stdout).toBe("started\nstarted\nstarted\nHEARSAY_SECOND_NODE\nstarted\n");
});
