/**
 * Old data beside the builds of the releases: counters of many former processes, deletions, expired keys, and large own maps.
 * The pools run with and without signed claims.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { beforeAll, describe, expect, test, vi } from "vitest";
import { buildTimeoutMs, releases as commits, releasedLibrary, testedReleases } from "../../scripts/released.mjs";
import { counterHistory, formerMember, oldCounter } from "../../tests/counter-history.ts";
import { loopback } from "../../tests/loopback.ts";

const releases = testedReleases.map(([version]) => version);
const COUNTERS = 20;
const HOUR_MS = 3_600_000;
const forgetful = { state: { tombstoneGraceMs: 4000, maxDriftMs: 1000 } };
/** After this time, nodes with the settings `forgetful` have dropped a tombstone. */
const FORGET_MS = 6000;

/** Library nodes of any version on loopback. A name keeps its files, and a new node joins all that run. */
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

  async start(version: string, name = version): Promise<HearsayNode> {
    const create = version === "current" ? createNode : (await releasedLibrary(commits[version])).createNode;
    const [ignore, warn] = [() => {}, (_: object, text: string) => void this.warnings.push(`${name}: ${text}`)];
    const identityFile = join(this.folder, `${name}.identity`);
    const node = await create({
      name,
      bind: `${loopback}:0`,
      // Another pool of this file can get the port of a stopped node.
      label: basename(this.folder),
      seeds: [...this.nodes].map(({ port }) => `${loopback}:${port}`),
      stateFile: join(this.folder, `${name}.state`),
      logger: { trace: ignore, debug: ignore, info: ignore, warn, error: warn },
      ...(this.#isSigned &&
        version !== "0.1.0" && { signedClaims: "enforce", identityFile, unsignedMembers: ["0.1.0"] }),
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

// Loading a release blocks the event loop of the nodes that run.
beforeAll(async () => {
  for (const [, commit] of testedReleases) await releasedLibrary(commit);
}, buildTimeoutMs);

// The pools share one event loop, so only the tests that mostly sleep run concurrently.
describe.each(["unsigned", "signed"])("with %s claims", (claims) => {
  test.each(releases)("a deploy from %s and back keeps a long history of counters", async (release) => {
    const processes = ["0.1.0", "0.2.0", "0.3.0"].includes(release) ? 500 : 5000;
    await using pool = new MixedPool(claims);
    pool.writeHistory(release, processes);
    const old = await pool.start(release);
    await addToAll(old);
    const current = await pool.start("current");
    await current.ready();
    expect(counts(current)).toEqual([processes + 1]);
    await pool.stop(old, "leave");
    await addToAll(current);

    for (const file of readdirSync(pool.folder))
      if (file.startsWith(`${release}.state`)) rmSync(join(pool.folder, file));
    const again = await pool.start(release);
    await pool.agreesOn((node) => node.members().filter(({ status }) => status === "alive").length, 2);
    await pool.stop(current, "leave");
    expect(counts(again), pool.warnings.join("\n")).toEqual([processes + 2]);
    expect(again.counter(oldCounter(0)).contribution("current")).toBe(1n);
    expect(
      pool.warnings.filter((text) => /^current: .*(may be lost|initial sync timed out|timed out waiting)/.test(text)),
    ).toEqual([]);
  });

  test("all versions agree on counts, and on deleted, expired and rewritten keys", async () => {
    await using pool = new MixedPool(claims, forgetful);
    pool.writeHistory("current", 100);
    for (const version of ["current", ...releases] as const) await pool.start(version);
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

  test.concurrent.each(releases)(
    "an old file of %s loses a deleted key, and keeps a key that only it has",
    async (release) => {
      await using pool = new MixedPool(claims, forgetful);
      const [old, first] = [await pool.start(release), await pool.start("current")];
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
      await pool.start(release);
      await pool.agreesOn(sharedKeys, ["kept", "lone"]);
    },
  );

  test("beside older members, a node refuses the own keys that they would not take", async () => {
    await using pool = new MixedPool(claims);
    const current = await pool.start("current");
    for (const release of releases) await pool.start(release);
    await vi.waitFor(() => expect(current.alive()).toHaveLength(releases.length), 90_000);
    const results = await Promise.allSettled(
      Array.from({ length: 5000 }, (_, i) => current.state.set(`user/${i}`, true)),
    );
    const codes = results.flatMap((result) => (result.status === "rejected" ? [result.reason.code] : []));
    expect(codes).toEqual(new Array(5000 - 1024).fill("TOO_MANY_KEYS"));
    await pool.agreesOn((node) => node.state.of("current").entries().length, 1024);
  });

  test("older members that join a node with too many own keys get its other data, and its keys once they fit", async () => {
    // A member that has refused a map skips it in the next 64 exchanges.
    await using pool = new MixedPool(claims, { state: { syncIntervalMs: 50 } });
    const current = await pool.start("current");
    const keys = Array.from({ length: 5000 }, (_, i) => `user/${i}`);
    await Promise.all(keys.map((key) => current.state.set(key, true)));
    await setAll(current, ["kept"]);
    await addToAll(current);
    for (const release of releases) await pool.start(release);
    await pool.agreesOn((node) => [sharedKeys(node), counts(node)], [["kept"], [1]]);
    await vi.waitFor(() => expect(current.health().reasons.map(({ code }) => code)).toContain("near-limit"), 90_000);
    await Promise.all(keys.slice(500).map((key) => current.state.delete(key)));
    await pool.agreesOn((node) => node.state.of("current").entries().length, 500);
  });

  test("older members take a large own map if all members set maxKeysPerOwner", async () => {
    await using pool = new MixedPool(claims, { state: { maxKeysPerOwner: 5000 } });
    const current = await pool.start("current");
    for (const release of releases) await pool.start(release);
    await Promise.all(Array.from({ length: 5000 }, (_, i) => current.state.set(`user/${i}`, true)));
    await pool.agreesOn((node) => node.state.of("current").entries().length, 5000);
  });

  test.each(releases)("the files of %s stay whole through two upgrades and a rollback", async (release) => {
    await using pool = new MixedPool(claims);
    pool.writeHistory("a", 500);
    let keys: string[] = [];
    for (const [i, version] of ([release, "current", release, "current"] as const).entries()) {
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

test.concurrent.each(releases)("a member of %s takes a key that is older than its watermark", async (release) => {
  await using pool = new MixedPool("unsigned", forgetful);
  const absent = await pool.start("current", "absent");
  await setAll(absent, ["deleted", "lone"]);
  await pool.stop(absent);
  const old = await pool.start(release);
  await pool.start("current");
  await setAll(old, ["deleted"]);
  await pool.agreesOn(sharedKeys, ["deleted"]);
  await old.shared.delete("deleted");
  await pool.agreesOn(sharedKeys, []);
  await sleep(FORGET_MS);
  await pool.start("current", "absent");
  await pool.agreesOn(sharedKeys, ["lone"]);
});

test("a rollback to 0.4.0 after a crash needs one clean stop, and an attempt without it destroys no count", async () => {
  await using pool = new MixedPool("unsigned");
  const input = readFileSync(new URL("../../tests/compatibility/stored-aged.tar.gz", import.meta.url));
  for (const name of ["state", "state.log", "state.history"])
    writeFileSync(join(pool.folder, `a.${name}`), execFileSync("tar", ["-xzOf", "-", name], { input }));
  // 0.4.0 ignores the 300 processes in the history file.
  for (const [version, count] of [
    ["0.4.0", 7n],
    ["current", 308n],
    ["0.4.0", 309n],
  ] as const) {
    const node = await pool.start(version, "a");
    expect([sharedKeys(node), node.counter(oldCounter(0)).value()], version).toEqual([["kept"], count]);
    await addToAll(node);
    await pool.stop(node);
  }
  expect(pool.warnings).toEqual([]);
});
