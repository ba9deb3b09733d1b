/**
 * Old data beside the build of the last release: counters of many former processes, deletions, expired keys, and large own maps.
 * The pools run with and without signed claims.
 */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { beforeAll, describe, expect, test, vi } from "vitest";
import { buildTimeoutMs, releasedLibrary } from "../../scripts/released.mjs";
import { counterHistory, formerMember, oldCounter } from "../../tests/counter-history.ts";
import { loopback } from "../../tests/loopback.ts";

const COUNTERS = 20;
const HOUR_MS = 3_600_000;
const forgetful = { state: { tombstoneGraceMs: 4000, maxDriftMs: 1000 } };
/** After this time, nodes with the settings `forgetful` have dropped a tombstone. */
const FORGET_MS = 6000;

/** Library nodes of both versions on loopback. A name keeps its files, and a new node joins all that run. */
class MixedPool {
  readonly folder = mkdtempSync(join(tmpdir(), "hearsay-aged-"));
  readonly warnings: string[] = [];
  readonly nodes = new Set<HearsayNode>();
  readonly #isSigned: boolean;
  readonly #options: NodeOptions;

  constructor(claims: string, options: NodeOptions = {}) {
    this.#isSigned = claims === "signed";
    this.#options = options;
  }

  writeHistory(name: string, processes: number): void {
    writeFileSync(join(this.folder, `${name}.state.log`), counterHistory(processes, COUNTERS));
  }

  async start(version: "old" | "current", name: string = version): Promise<HearsayNode> {
    const create = version === "current" ? createNode : (await releasedLibrary()).createNode;
    const [ignore, warn] = [() => {}, (_: object, text: string) => void this.warnings.push(`${name}: ${text}`)];
    const identityFile = join(this.folder, `${name}.identity`);
    const node = await create({
      name,
      bind: `${loopback}:0`,
      // Another pool of this file can get the port of a stopped node.
      label: basename(this.folder),
      keys: [Buffer.alloc(32, 1)],
      seeds: [...this.nodes].map(({ port }) => `${loopback}:${port}`),
      stateFile: join(this.folder, `${name}.state`),
      logger: { trace: ignore, debug: ignore, info: ignore, warn, error: warn },
      ...(this.#isSigned && { signedClaims: "enforce", identityFile }),
      ...this.#options,
    });
    this.nodes.add(node);
    return node;
  }

  async stop(node: HearsayNode, by: "leave" | "close" = "close"): Promise<void> {
    this.nodes.delete(node);
    await node[by]();
  }

  /** Waits until `read` returns `expected` on all running nodes. */
  async agreesOn<T>(read: (node: HearsayNode) => T, expected: T): Promise<void> {
    const byName = (value: typeof read) => Object.fromEntries([...this.nodes].map((node) => [node.name, value(node)]));
    await vi.waitFor(() => expect(byName(read)).toEqual(byName(() => expected)), { timeout: 90_000, interval: 100 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.nodes].map((node) => node.close()));
    rmSync(this.folder, { recursive: true });
  }
}

/** The different values of the old counters. */
const counts = (node: HearsayNode) => [
  ...new Set(Array.from({ length: COUNTERS }, (_, i) => Number(node.counter(oldCounter(i)).value()))),
];
const addToAll = (node: HearsayNode) =>
  Promise.all(Array.from({ length: COUNTERS }, (_, i) => node.counter(oldCounter(i)).add(1)));
const sharedKeys = (node: HearsayNode) => node.shared.entries().map(({ key }) => key);
const setAll = (node: HearsayNode, keys: string[]) => Promise.all(keys.map((key) => node.shared.set(key, true)));

// Loading the release blocks the event loop of the nodes that run.
beforeAll(() => releasedLibrary(), buildTimeoutMs);

describe.each(["unsigned", "signed"])("with %s claims", (claims) => {
  test("an upgrade and a rollback keep a long history of counters", async () => {
    const processes = 5000;
    await using pool = new MixedPool(claims);
    pool.writeHistory("old", processes);
    const old = await pool.start("old");
    await addToAll(old);
    const current = await pool.start("current");
    await current.ready();
    expect(counts(current)).toEqual([processes + 1]);
    await pool.stop(old, "leave");
    await addToAll(current);

    for (const file of readdirSync(pool.folder)) if (file.startsWith("old.state")) rmSync(join(pool.folder, file));
    const again = await pool.start("old");
    await pool.agreesOn((node) => node.members().filter(({ status }) => status === "alive").length, 2);
    await pool.stop(current, "leave");
    expect(counts(again), pool.warnings.join("\n")).toEqual([processes + 2]);
    expect(again.counter(oldCounter(0)).contribution("current")).toBe(1n);
    expect(
      pool.warnings.filter((text) => /^current: .*(may be lost|initial sync timed out|timed out waiting)/.test(text)),
    ).toEqual([]);
  });

  test("both versions agree on counts, and on deleted, expired and rewritten keys", async () => {
    await using pool = new MixedPool(claims, forgetful);
    pool.writeHistory("current", 100);
    for (const version of ["current", "old"] as const) await pool.start(version);
    await pool.start("current", "other");
    const nodes = [...pool.nodes];
    const keysOf = (...kinds: string[]) => kinds.flatMap((kind) => nodes.map((_, i) => `${kind}/${i}`)).sort();
    for (const [i, node] of nodes.entries()) {
      await setAll(node, [`deleted/${i}`, `kept/${i}`, `replaced/${i}`]);
      for (const kind of ["revoked", "shortened"]) await node.shared.set(`${kind}/${i}`, true, { ttl: HOUR_MS });
      await addToAll(node);
    }
    await pool.agreesOn(sharedKeys, keysOf("deleted", "kept", "replaced", "revoked", "shortened"));
    for (const i of nodes.keys()) {
      const { shared } = nodes.at(i - 1)!;
      for (const kind of ["deleted", "revoked"]) await shared.delete(`${kind}/${i}`);
      for (const kind of ["replaced", "shortened", "token"]) await shared.set(`${kind}/${i}`, true, { ttl: 1000 });
    }
    await pool.agreesOn(sharedKeys, keysOf("kept"));
    await sleep(FORGET_MS);
    await pool.agreesOn(counts, [100 + nodes.length]);
    const late = await pool.start("current", "late");
    await late.ready();
    expect([sharedKeys(late), counts(late)]).toEqual([keysOf("kept"), [100 + nodes.length]]);
    for (const [i, node] of nodes.entries()) await setAll(node, [`deleted/${i}`, `token/${i}`]);
    await pool.agreesOn(sharedKeys, keysOf("deleted", "kept", "token"));
    expect(
      pool.warnings.filter((text) => /stopped waiting|initial sync timed out|timed out waiting/.test(text)),
    ).toEqual([]);
  });

  test("an old member's outdated file loses a deleted key, and keeps a key that only it has", async () => {
    await using pool = new MixedPool(claims, forgetful);
    const [old, first] = [await pool.start("old"), await pool.start("current")];
    await setAll(old, ["deleted", "kept"]);
    await pool.agreesOn(sharedKeys, ["deleted", "kept"]);
    await pool.stop(first);
    await setAll(old, ["lone"]);
    await pool.stop(old);
    const second = await pool.start("current");
    await second.shared.delete("deleted");
    await pool.stop(second);
    await sleep(FORGET_MS);
    await pool.start("current");
    await pool.start("old");
    await pool.agreesOn(sharedKeys, ["kept", "lone"]);
  });

  test("an old member takes a large own map", async () => {
    await using pool = new MixedPool(claims);
    const current = await pool.start("current");
    await pool.start("old");
    await Promise.all(Array.from({ length: 5000 }, (_, i) => current.state.set(`user/${i}`, true)));
    await pool.agreesOn((node) => node.state.of("current").entries().length, 5000);
  });

  test("the files stay whole through two upgrades and a rollback", async () => {
    await using pool = new MixedPool(claims);
    pool.writeHistory("a", 500);
    let keys: string[] = [];
    for (const [i, version] of (["old", "current", "old", "current"] as const).entries()) {
      const node = await pool.start(version, "a");
      expect([sharedKeys(node), counts(node)], `start ${i}`).toEqual([keys, [500 + i]]);
      const parts = [formerMember(499), "a"].map((member) => node.counter(oldCounter(0)).contribution(member));
      expect(parts, `start ${i}`).toEqual([1n, BigInt(i)]);
      await addToAll(node);
      // Each process rewrites the key that its predecessor has deleted.
      await setAll(node, [`lasting/${i}`, `lasting/${i + 1}`]);
      for (const key of [`expiring/${i}`, "revoked"]) await node.shared.set(key, true, { ttl: HOUR_MS });
      for (const key of [`lasting/${i + 1}`, "revoked"]) await node.shared.delete(key);
      await node.shared.set("token", true, { ttl: 1 });
      keys = [...keys, `expiring/${i}`, `lasting/${i}`].sort();
      await pool.agreesOn(sharedKeys, keys);
      await pool.stop(node);
    }
    expect([pool.warnings, readdirSync(pool.folder).filter((name) => name.includes("damaged"))]).toEqual([[], []]);
  });
});
