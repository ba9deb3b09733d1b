// Runs in Jest, whose tests have other global classes than the modules of Node.js and the worker thread.
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { createNode, NodeError } from "hearsay";

const folder = mkdtempSync("files-");
const timeoutMs = 60_000;
let nodes = [];

beforeAll(async () => {
  const start = (name, isolate) =>
    createNode({ name, isolate, bind: "127.0.0.1:0", profile: "wan", files: { folder: join(folder, name) } });
  // Both isolated nodes import the program of the worker at the same time.
  nodes = await Promise.all([start("plain", false), start("isolated", true), start("twin", true)]);
  await nodes[0].join([`127.0.0.1:${nodes[1].port}`]);
  while (nodes.slice(0, 2).some((node) => node.alive().length === 0))
    await new Promise((resolve) => setTimeout(resolve, 20));
  for (const node of nodes) node.handle("echo", (value) => value);
});
afterAll(() => Promise.all(nodes.map((node) => node.close())));

describe.each([
  ["plain", 0, 1],
  ["isolated", 1, 0],
])("the %s node", (name, own, other) => {
  test("sends and receives bytes and objects", async () => {
    const echo = (value) => nodes[own].request(nodes[other].name, "echo", value, { timeoutMs });
    for (const bytes of [Uint8Array.of(1, 2), Buffer.of(1, 2), new TextEncoder().encode("\x01\x02")]) {
      const reply = await echo(bytes);
      expect(reply).toBeInstanceOf(Uint8Array);
      expect([...reply]).toEqual([1, 2]);
    }
    expect(await echo({ list: [1, { a: null }] })).toEqual({ list: [1, { a: null }] });
    await nodes[own].state.set("key", structuredClone({ list: [1] }));
    expect(nodes[own].state.get("key")).toEqual({ list: [1] });
  });

  test("publishes a file", async () => {
    const source = join(folder, `${name}.txt`);
    writeFileSync(source, name);
    await nodes[own].publishFile(source);
    const { path } = await nodes[other].fetchFile(`${name}.txt`);
    expect(readFileSync(path, "utf8")).toBe(name);
  });

  test("reports errors of the system as NodeError", async () => {
    const bind = `127.0.0.1:${nodes[own].port}`;
    const error = await createNode({ name: "late", bind, isolate: name === "isolated" }).catch((error) => error);
    expect(error).toBeInstanceOf(NodeError);
    expect(error).toBeInstanceOf(Error);
    expect(error.code).toBe("ADDRESS_IN_USE");
    await expect(nodes[own].publishFile(join(folder, "missing"))).rejects.toBeInstanceOf(NodeError);
  });
});
