/** Each release of a program has a folder, in which the state file is a symbolic link to a common volume. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type HearsayNode } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { counterHistory, oldCounter } from "../counter-history.ts";
import { needsUnix } from "../needs.ts";

const scopes = [{ scope: "zone" }, { scope: "all" }] as const;
const needsLinks = needsUnix("symbolic links");

function site() {
  const root = mkdtempSync(join(tmpdir(), "hearsay-links-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  for (const folder of ["volume", "releases/1", "releases/2"]) mkdirSync(at(folder), { recursive: true });
  symlinkSync("releases/1", at("current"));
  const link = (release: string) => symlinkSync("../../volume/state", at(`releases/${release}/state`));
  const log = () => {};
  const logger = { trace: log, debug: log, info: log, warn: log, error: log };
  const place = { tags: { zone: "eu" }, levels: { bind: "127.0.0.1:0", seeds: [], bridges: 0 } };
  const start = (path: string) =>
    createNode({ ...place, name: "web", bind: "127.0.0.1:0", stateFile: at(path), logger });
  async function write(node: HearsayNode, key: string): Promise<void> {
    for (const scope of scopes) await Promise.all([node.shared.set(key, 1, scope), node.counter("n", scope).add()]);
  }
  /** Leaves the files as a kill would. */
  async function kill(node: HearsayNode): Promise<void> {
    cpSync(at("volume"), at("copy"), { recursive: true });
    await node.close();
    rmSync(at("volume"), { recursive: true });
    renameSync(at("copy"), at("volume"));
  }
  return { at, link, start, write, kill };
}

const dataOf = (node: HearsayNode) =>
  scopes.map((scope) => [node.shared.count(scope), node.counter("n", scope).value()]);

/** The list of zones is no part of the replicated data. */
const dataFilesIn = (folder: string) => readdirSync(folder).filter((name) => name !== "state.zones");

test("the next release has the logged changes", needsLinks, async () => {
  const { at, link, start, write, kill } = site();
  link("1");
  link("2");
  const first = await start("current/state");
  await write(first, "a");
  await write(first, "b");
  expect(dataFilesIn(at("releases/1"))).toEqual(["state"]);
  await kill(first);
  await using next = await start("releases/2/state");
  expect(dataOf(next)).toEqual(scopes.map(() => [2, 2n]));
});

test("the files that 0.14.0 has left beside the link are read once, and removed", needsLinks, async () => {
  const { at, link, start, write, kill } = site();
  writeFileSync(at("volume/state.log"), counterHistory(300, 200));
  const earlier = await start("volume/state");
  await write(earlier, "a");
  await write(earlier, "b");
  await kill(earlier);
  const others = dataFilesIn(at("volume")).filter((name) => name !== "state" && !name.includes("lock"));
  expect(others).toEqual(expect.arrayContaining(["state.keys", "state.log", "state.history", "state.all"]));
  for (const name of others) renameSync(at(`volume/${name}`), at(`releases/1/${name}`));
  link("1");
  link("2");
  for (const release of ["1", "2"]) {
    const node = await start(`releases/${release}/state`);
    expect(dataOf(node)).toEqual(scopes.map(() => [2, 2n]));
    expect(node.counter(oldCounter(0)).value()).toBe(300n);
    expect(node.health().reasons.map(({ code }) => code)).not.toContain("state-file");
    await node.close();
    expect(dataFilesIn(at("releases/1"))).toEqual(["state"]);
  }
});
