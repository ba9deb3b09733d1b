/** The account's secret, as processes of the built package in dist use it. */
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, test } from "vitest";
import { temporaryHome } from "../../packages/node/src/testing/temporary-home.ts";
import { launch } from "../harness.ts";

const PROCESSES = 6;
const library = new URL("../../dist/index.js", import.meta.url).href;

/** Each line of input starts a node with that home directory. The node then joins the address in the next line. */
const program = `
import { createInterface } from "node:readline";
import { createNode } from ${JSON.stringify(library)};
const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
console.log("loaded");
for (;;) {
  process.env.HOME = process.env.USERPROFILE = (await input.next()).value;
  const node = await createNode({ name: "p" + process.pid, bind: "127.0.0.1:0" });
  console.log("127.0.0.1:" + node.port);
  console.log((await node.join([(await input.next()).value])).contacted);
  await input.next();
  await node.close();
  console.log("closed");
}`;

test("processes that create the file together get the same key", async () => {
  const children = Array.from({ length: PROCESSES }, () =>
    launch([process.execPath, "--input-type=module", "--eval", program]),
  );
  const outputs = children.map((child) => createInterface({ input: child.stdout! })[Symbol.asyncIterator]());
  const answers = () => Promise.all(outputs.map(async (output) => (await output.next()).value));
  const tell = (line: string) => {
    for (const child of children) child.stdin!.write(`${line}\n`);
    return answers();
  };
  await answers();
  for (let round = 0; round < 10; round++) {
    const home = temporaryHome();
    const [seed] = await tell(home);
    expect(await tell(seed)).toEqual(Array(PROCESSES).fill("1"));
    expect(readdirSync(join(home, ".hearsay"))).toEqual(["secret"]);
    await tell("close");
  }
  await Promise.all(children.map((child) => child.kill() && once(child, "close")));
});
