/** Replicated state over real sockets and files, the same for both kinds of node. */

import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { Rng } from "@hearsay/core";
import type { HearsayNode, NodeOptions } from "hearsay/api";
import { afterAll, afterEach, describe, expect, test } from "vitest";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { fileVersion } from "../../../../node/src/testing/file-version.ts";
import { at, Nodes, outcome, variants } from "../../../../node/src/testing/variants.ts";
import { ClockChangeMonitor } from "./clock-change-monitor.ts";
import type { SharedChange, StateChange, StateValue } from "./state-api.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-state-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let files = 0;
const freshPath = () => join(folder, `${++files}`);

const aborted = { signal: AbortSignal.abort() };
/** Rounds are short for fast tests, but long enough for a host under load. */
const quick: NodeOptions = { bind: "127.61.0.1:0", state: { syncIntervalMs: 200, gossipIntervalMs: 20 } };

async function take<T>(changes: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const change of changes) if (taken.push(change) === count) break;
  return taken;
}

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());
  const start = (name: string, options: NodeOptions = {}) => nodes.start(name, { ...quick, ...options });
  const pool = (names: readonly string[], options: (name: string) => NodeOptions = () => ({})) =>
    nodes.pool(names, (name) => ({ ...quick, ...options(name) }));

  here("a member's keys are read by all, and are deleted with the member", async () => {
    const [a, b] = await pool(["a", "b"]);
    await a.state.set("load", { cpu: 0.5, jobs: [1, 2] });
    await a.state.set("raw", new Uint8Array([0, 1, 255]));
    expect(a.state.get("load")).toEqual({ cpu: 0.5, jobs: [1, 2] });
    expect(a.state.of("a").get("raw")).toEqual(Buffer.of(0, 1, 255));
    await until(() => b.state.of("a").entries().length === 2, "the keys");
    expect(b.state.of("a").entries()).toEqual([
      { key: "load", value: { cpu: 0.5, jobs: [1, 2] } },
      { key: "raw", value: Buffer.of(0, 1, 255) },
    ]);
    expect(
      b.state
        .of("a")
        .entries("l")
        .map(({ key }) => key),
    ).toEqual(["load"]);
    expect([b.state.members(), b.state.get("load"), b.state.of("nobody").entries()]).toEqual([["a"], undefined, []]);
    expect([await a.state.delete("load"), await a.state.delete("load")]).toEqual([true, false]);
    await until(() => b.state.of("a").get("load") === undefined, "the deletion");
    await a.state.set("brief", 1, { ttl: 2000 });
    await until(() => b.state.of("a").get("brief") === 1, "the brief key");
    await until(() => a.state.get("brief") === undefined && b.state.of("a").get("brief") === undefined, "its end");
    // A process that starts again has no keys.
    await a.close();
    const again = await start("a", { seeds: [at(b)] });
    await until(() => b.state.of("a").get("raw") === undefined, "the end of the old life");
    expect(again.state.entries()).toEqual([]);
  });

  here.each(["state", "shared"] as const)(
    "%s: lists follow each write, and a scan keeps its snapshot",
    async (kind) => {
      const map = (await start("a"))[kind];
      const rng = new Rng(1);
      const model = new Map<string, number>();
      const listed = (prefix: string) =>
        [...model.keys()].sort().flatMap((key) => (key.startsWith(prefix) ? { key, value: model.get(key) } : []));
      for (let step = 0; step < 100; step++) {
        const [expected, scan] = [listed(""), map.scan()];
        const first = scan.next();
        const key = `k${rng.below(30)}`;
        if (rng.below(3) === 0) expect(await map.delete(key)).toBe(model.delete(key));
        else await map.set(key, model.set(key, step).get(key)!);
        expect(first.done ? [] : [first.value, ...scan]).toMatchObject(expected);
        expect([map.count(), map.entries("k1")]).toMatchObject([model.size, listed("k1")]);
      }
    },
  );

  here("a member's keys disappear while it is failed, and the list of live members follows it", async () => {
    const [a, b] = await pool(["a", "b"]);
    await b.state.set("job", 1);
    await until(() => a.state.of("b").count() === 1, "the key");
    const changes = a.state.watch()[Symbol.asyncIterator]();
    const lists = a.watchAlive()[Symbol.asyncIterator]();
    expect((await lists.next()).value).toMatchObject([{ name: "b" }]);
    const inListeners: unknown[] = [];
    for (const event of ["member-failed", "member-join"] as const)
      a.once(event, () => inListeners.push(a.state.of("b").get("job")));

    b.setHealthy(false);
    expect((await lists.next()).value).toEqual([]);
    expect((await changes.next()).value).toMatchObject({ member: "b", key: "job", before: 1, after: undefined });
    expect([a.member("b")?.status, a.state.members(), b.state.get("job")]).toEqual(["failed", [], 1]);

    b.setHealthy(true);
    await b.join([at(a)]);
    expect((await lists.next()).value).toMatchObject([{ name: "b" }]);
    expect((await changes.next()).value).toMatchObject({ member: "b", key: "job", before: undefined, after: 1 });
    expect(inListeners).toEqual([1, 1]);

    await b.leave();
    expect((await changes.next()).value).toMatchObject({ key: "job", after: undefined });
    expect(a.state.of("b").count()).toBe(0);
  });

  here("listeners and idle watches get every key of a transfer that exceeds their buffers", async () => {
    const [a, b] = [await start("a"), await start("b")];
    const keys = Array.from({ length: 1500 }, (_, i) => `k${i}`).sort();
    await Promise.all(keys.flatMap((key) => [a.state.set(key, 1), a.shared.set(key, 1)]));
    let events = 0;
    b.on("state-change", () => events++).on("shared-change", () => events++);
    const watches: AsyncIterable<{ key: string }>[] = [b.state.watch(), b.shared.watch()];
    await b.join([at(a)]);
    await until(() => events === 2 * keys.length, "all events");
    for (const watch of watches) expect((await take(watch, keys.length)).map(({ key }) => key).sort()).toEqual(keys);
  });

  here("a deletion wins against an earlier write that arrives later", async () => {
    const [a, b] = [await start("a"), await start("b")];
    for (const key of ["ended", "kept"]) await a.shared.set(key, 1);
    const { time } = a.shared.entries("kept")[0]!;
    await until(() => Date.now() > time.getTime() + 5, "a later timestamp");
    expect(await b.shared.delete("ended")).toBe(false);
    await b.join([at(a)]);
    await until(() => b.shared.get("kept") === 1 && a.shared.get("ended") === undefined, "the deletion");
    expect(b.shared.get("ended")).toBeUndefined();
  });

  here("values are copied when they are written and read", async () => {
    const a = await start("a");
    const value = { list: [1] };
    const bytes = new Uint8Array([1]);
    await Promise.all([a.state.set("x", value), a.state.set("y", bytes)]);
    value.list.push(2);
    bytes[0] = 9;
    (a.state.get("x") as typeof value).list.push(3);
    (a.state.get("y") as Uint8Array)[0] = 7;
    expect([a.state.get("x"), a.state.get("y")]).toEqual([{ list: [1] }, Buffer.of(1)]);
  });

  here("a scan returns the same as the list, and can start after any key", async () => {
    const a = await start("a");
    for (const key of ["b", "a1", "a2", "a10"])
      await Promise.all([a.state.set(key, { key }), a.shared.set(key, [key])]);
    expect([...a.state.scan()]).toEqual(a.state.entries());
    expect([...a.state.of("a").scan("a", "a1")]).toEqual(a.state.entries("a").slice(1));
    expect([...a.shared.scan()]).toEqual(a.shared.entries());
    expect([...a.shared.scan("a", "a10")]).toEqual(a.shared.entries("a").slice(2));
    expect([a.state.count(), a.state.of("nobody").count(), a.shared.count()]).toEqual([4, 0, 4]);
    expect([[...a.shared.scan("", "b")], [...a.state.of("nobody").scan()]]).toEqual([[], []]);
    // Keys written during a scan appear in the next one.
    const scan = a.shared.scan("a");
    scan.next();
    await a.shared.delete("a10");
    expect([...scan].map(({ key }) => key)).toEqual(["a10", "a2"]);
  });

  here("the later of two writes to a shared key wins on all members", async () => {
    const [a, b, c] = await pool(["a", "b", "c"]);
    await a.shared.set("mode", "fast");
    await until(() => [b, c].every((node) => node.shared.get("mode") === "fast"), "the first write");
    await c.shared.set("mode", "slow");
    expect(c.shared.get("mode")).toBe("slow");
    await until(() => [a, b].every((node) => node.shared.get("mode") === "slow"), "the second write");
    const [entry] = a.shared.entries("mo");
    expect(entry).toMatchObject({ key: "mode", value: "slow", writer: "c" });
    expect(Math.abs(entry!.time.getTime() - Date.now())).toBeLessThan(60_000);
    // Simultaneous writes: any of them wins, but the same one on all members.
    await Promise.all([a, b, c].map((node) => node.shared.set("race", node.name)));
    await until(() => new Set([a, b, c].map((node) => node.shared.get("race"))).size === 1, "agreement");
    await b.shared.set("brief", 1, { ttl: 2000 });
    await until(() => a.shared.get("brief") === 1, "the brief key");
    expect(await a.shared.delete("mode")).toBe(true);
    expect([a.shared.get("mode"), await a.shared.delete("mode")]).toEqual([undefined, false]);
    await until(() => c.shared.entries().length === 1, "the ends");
    expect(c.shared.entries().map(({ key }) => key)).toEqual(["race"]);
  });

  here("changes are delivered as events and to watches of a prefix", async () => {
    const [a, b] = await pool(["a", "b"]);
    await b.state.set("x/0", "there before");
    const events: (StateChange | SharedChange)[] = [];
    for (const name of ["state-change", "shared-change"] as const) b.on(name, (change) => events.push(change));
    const all = take(b.state.watch("x/", { initial: true }), 3);
    const shared = take(b.shared.watch(), 2);
    await a.state.set("y", 0);
    await a.state.set("x/1", { n: 1 });
    await until(() => b.state.of("a").get("x/1") !== undefined, "the first");
    await a.state.delete("x/1");
    expect(await all).toEqual([
      expect.objectContaining({ member: "b", key: "x/0", before: undefined, after: "there before", isLocal: true }),
      expect.objectContaining({ member: "a", key: "x/1", before: undefined, after: { n: 1 }, isLocal: false }),
      expect.objectContaining({ member: "a", key: "x/1", before: { n: 1 }, after: undefined, dropped: 0 }),
    ]);
    await b.shared.set("k", 1);
    await until(() => a.shared.get("k") === 1, "the shared key");
    await a.shared.set("k", 2);
    expect(await shared).toEqual([
      expect.objectContaining({ key: "k", before: undefined, after: 1, writer: "b", isLocal: true, dropped: 0 }),
      expect.objectContaining({ key: "k", before: 1, after: 2, writer: "a", isLocal: false, dropped: 0 }),
    ]);
    expect(events.map(({ key }) => key).sort()).toEqual(["k", "k", "x/1", "x/1", "y"]);
    expect(events.every(({ time }) => time instanceof Date)).toBe(true);
    // Streams end with their signal, and with the node.
    const ended = take(b.state.watch("", { signal: AbortSignal.timeout(10) }), 99);
    expect(await ended).toEqual([]);
    const open = take(b.shared.watch("", { initial: true }), 99);
    await b.close();
    expect((await open).map(({ after }) => after)).toEqual([2]);
    expect(await take(b.state.watch(), 1)).toEqual([]);
    expect(b.shared.get("k")).toBe(2);
  });

  here("hundreds of counters", async () => {
    const a = await start("a");
    const names = Array.from({ length: 300 }, (_, i) => `n${i}`);
    await Promise.all(names.map((name, i) => a.counter(name).add(i + 1)));
    expect(names.map((name) => a.counter(name).value())).toEqual(names.map((_, i) => BigInt(i + 1)));
    expect(a.counters()).toHaveLength(300);
  });

  here("counters are exact over three nodes", async () => {
    const all = await pool(["a", "b", "c"]);
    const [a] = all;
    await Promise.all(all.flatMap((node, i) => [node.counter("hits").add(), node.counter("hits").add(-10 * i)]));
    await a.counter("big").add(Number.MAX_SAFE_INTEGER);
    await all[1].counter("big").add(Number.MAX_SAFE_INTEGER);
    expect(a.counter("big").contribution()).toBe(2n ** 53n - 1n);
    await until(() => all.every((node) => node.counter("hits").value() === -27n), "the sum");
    await until(() => all.every((node) => node.counter("big").value() === 2n ** 54n - 2n), "the large sum");
    expect(all.map((node) => a.counter("hits").contribution(node.name))).toEqual([1n, -9n, -19n]);
    expect([all[2].counters(), a.counter("none").value()]).toEqual([["big", "hits"], 0n]);
    // A node that starts again continues to count, and its earlier additions remain.
    await all[2].close();
    const again = await start("c", { seeds: [at(a)] });
    await again.counter("hits").add(27);
    await until(() => [a, all[1], again].every((node) => node.counter("hits").value() === 0n), "zero");
    expect(a.counter("hits").contribution("c")).toBe(8n);
  });

  here("acknowledged additions survive exactly in stateFile", async () => {
    const stateFile = freshPath();
    const a = await start("a", { stateFile, stateSaveIntervalMs: 3_600_000 });
    await a.shared.set("kept", { deep: [true] });
    await a.saveState();
    const adds = Array.from({ length: 500 }, (_, i) => a.counter(i % 2 ? "odd" : "even").add(i));
    await Promise.all(adds);
    // The files as after `kill -9`: the log is newer than the state file.
    const crashed = [readFileSync(stateFile), readFileSync(`${stateFile}.log`)] as const;
    expect(crashed[1].length).toBeGreaterThan(0);
    // Additions of one turn are written as one line. From another thread each call is a turn of its own.
    const lines = crashed[1].toString().split("\n").length - 1;
    expect(lines).toBeLessThanOrEqual(variant.isolate ? adds.length : 1);
    await a.close();
    const copy = freshPath();
    writeFileSync(copy, crashed[0]);
    writeFileSync(`${copy}.log`, crashed[1]);
    for (const path of [copy, stateFile]) {
      const again = await start("a", { stateFile: path });
      expect([again.shared.get("kept"), again.counters()]).toEqual([{ deep: [true] }, ["even", "odd"]]);
      expect(["even", "odd"].map((name) => again.counter(name).value())).toEqual([62_250n, 62_500n]);
      expect(again.counter("odd").contribution("a")).toBe(62_500n);
      // A second restart shows that restored additions are not counted twice.
      await again.counter("odd").add(1);
      await again.close();
      const third = await start("a", { stateFile: path });
      expect([third.counter("odd").value(), third.counter("even").value()]).toEqual([62_501n, 62_250n]);
      await third.close();
    }
  });

  here("a node takes its state file back when the later node has closed", async () => {
    const stateFile = freshPath();
    const log = () => {};
    const logger = { trace: log, debug: log, info: log, warn: log, error: log };
    const first = await start("first", { stateFile, logger });
    const second = await start("second", { stateFile });
    await second.shared.set("second", 1);
    await expect(first.shared.set("refused", 1)).rejects.toMatchObject({ code: "STATE_FILE" });
    await second.close();
    await first.shared.set("later", 1);
    await first.close();
    const again = await start("again", { stateFile });
    expect(again.shared.entries().map(({ key }) => key)).toEqual(["later", "refused", "second"]);
  });

  here("intact parts of damaged files are read, with a warning; files of other programs are refused", async () => {
    const stateFile = freshPath();
    const lines: string[] = [];
    const log = (_: object, line: string) => void lines.push(line);
    const logger = { trace: log, debug: log, info: log, warn: log, error: log };
    const a = await start("a", { stateFile, stateSaveIntervalMs: 3_600_000 });
    await a.counter("n").add(3);
    const kept = readFileSync(`${stateFile}.log`);
    await a.close();
    rmSync(stateFile);
    writeFileSync(`${stateFile}.log`, kept);
    appendFileSync(`${stateFile}.log`, kept.subarray(0, -5));
    const again = await start("a", { stateFile, logger });
    expect(again.counter("n").value()).toBe(3n);
    await until(
      () => lines.some((line) => /\.log" is truncated: discarded an incomplete record of \d+ bytes/.test(line)),
      "the line",
    );
    await again.close();
    const whole = readFileSync(stateFile);
    writeFileSync(`${stateFile}.log`, Buffer.concat([Buffer.from("damage\n"), kept]));
    writeFileSync(stateFile, whole.subarray(0, -3));
    const third = await start("a", { stateFile, logger });
    expect(third.counter("n").value()).toBe(3n);
    await until(() => lines.filter((line) => line.includes("is corrupt: ")).length === 2, "both lines");
    await third.close();
    writeFileSync(stateFile, "hello\n");
    expect(await outcome(() => start("a", { stateFile }))).toBe("STATE_FILE");
    expect(readFileSync(stateFile, "utf8")).toBe("hello\n");
    expect(await outcome(() => start("a", { stateFile: join(folder, "none", "x") }))).toBe("STATE_FILE");
    expect(await outcome(() => start("a", { stateFile: folder }))).toBe("STATE_FILE");
  });

  here("a script with the server's name and stateFile does not end the server's saving", async () => {
    const stateFile = freshPath();
    const server = await start("a", { stateFile });
    await server.counter("orders").add(5);
    const script = await start("a", { stateFile });
    await Promise.all([script.shared.set("imported", true), script.counter("orders").add(1)]);
    expect(await outcome(() => server.shared.set("refused", true))).toBe("STATE_FILE");
    await script.close();
    await Promise.all([server.shared.set("price", 20), server.counter("orders").add(10)]);
    expect([server.shared.get("imported"), server.counter("orders").value()]).toEqual([true, 16n]);
    await server.close();
    const next = await start("a", { stateFile });
    expect([next.shared.count(), next.counter("orders").value()]).toEqual([3, 16n]);
  });

  here("the file is only written after changes", async () => {
    const stateFile = freshPath();
    const a = await start("a", { stateFile, stateSaveIntervalMs: 100 });
    const first = fileVersion(stateFile);
    // A smaller change would stay in the log.
    await a.shared.set("x", "x".repeat(1000));
    await until(() => fileVersion(stateFile) !== first, "the file anew");
    const second = fileVersion(stateFile);
    await a.saveState();
    expect(fileVersion(stateFile)).not.toBe(second);
    const b = await start("b");
    expect(await outcome(() => b.saveState())).toBe("BAD_OPTION");
  });

  here("an addition counts even if the disk is full, and its caller gets an error", async () => {
    const home = freshPath();
    mkdirSync(home);
    const a = await start("a", { stateFile: join(home, "state") });
    const n = a.counter("n");
    await n.add(5);
    rmSync(home, { recursive: true });
    // The file is checked once a second.
    while ((await outcome(() => n.add())) === "resolved");
    const counted = n.value();
    expect([await outcome(() => n.add(2)), n.value()]).toEqual(["STATE_FILE", counted + 2n]);
    mkdirSync(home);
    await n.add(-1);
    expect(readFileSync(join(home, "state.log"), "utf8")).toContain(`["n",${counted + 2n},1,`);
  });

  here("an aggregate over three nodes", async () => {
    const all = await pool(["a", "b", "c"]);
    const terms = { roundMs: 60, epochRounds: 30 };
    const values: Record<string, number | undefined> = { a: 10, b: 20, c: 60 };
    const open = all.map((node) => node.aggregate("load", () => values[node.name], terms));
    expect([open[0]!.read(), all[0].aggregates()]).toEqual([undefined, ["load"]]);
    const good = () =>
      open.every((one) => {
        const reading = one.read();
        // The mean can converge before the count, on which the sum depends.
        if (!reading || Math.max(reading.meanError, reading.countError) >= 0.01) return false;
        return Math.abs(reading.mean - 30) < 0.5 && Math.round(reading.count) === 3;
      });
    await until(good, "the mean and the count");
    const { age, min, max, quantiles, sum, variance } = open[1]!.read()!;
    expect([min, max]).toEqual([10, 60]);
    expect(Math.abs(sum - 90)).toBeLessThan(3);
    expect(Math.abs(variance - 466.7)).toBeLessThan(20);
    expect(Math.abs(quantiles.p50 - 20)).toBeLessThan(1);
    expect(age).toBeGreaterThanOrEqual(0);
    // A member without a number is not counted; a member that closes the aggregate takes no part.
    values.c = undefined;
    await until(() => Math.round(open[0]!.read()?.count ?? 0) === 2, "two of them");
    open[0]!.close();
    open[0]!.close();
    expect([all[0].aggregates(), open[0]!.read()?.count]).toEqual([[], expect.closeTo(2, 0)]);
    const stop = new AbortController();
    all[0].aggregate("load", () => 1, { ...terms, signal: stop.signal });
    stop.abort();
    expect(all[0].aggregates()).toEqual([]);
  });

  here("a node reads an aggregate in which it takes no part", async () => {
    const [a, b, reader] = await pool(["a", "b", "c"]);
    expect(reader.readAggregate("load")).toBeUndefined();
    a.aggregate("load", () => 10, { roundMs: 60, epochRounds: 30 });
    b.aggregate("load", () => 30, { roundMs: 60, epochRounds: 30 });
    await until(() => Math.abs((reader.readAggregate("load")?.sum ?? 0) - 40) < 0.5, "the sum");
    expect(reader.aggregates()).toEqual([]);
  });

  here("values outside the bounds of an aggregate are ignored, those of this node and of others", async () => {
    const [a, b, c] = await pool(["a", "b", "c"]);
    const terms = { roundMs: 60, epochRounds: 30 };
    const values: Record<string, number> = { a: 0.2, b: 0.4, c: 1e9 };
    const [one] = [a, b].map((node) =>
      node.aggregate("share", () => values[node.name], { ...terms, least: 0, greatest: 1 }),
    );
    // A member without the bounds would move the mean on all others.
    c.aggregate("share", () => values.c, terms);
    const refused = () => a.stats().drops["aggregates: implausible"] ?? 0;
    await until(() => refused() > 0 && Math.round(one!.read()?.count ?? 0) === 2, "two of three");
    expect(one!.read()!.mean).toBeCloseTo(0.3, 1);
    values.b = 1.5;
    // On a busy machine, an epoch from before the change can end with the value of `b` alone.
    await until(() => Math.round(one!.read()!.count) === 1 && one!.read()!.max !== 0.4, "one of three");
    expect([one!.read()!.mean, one!.read()!.max]).toEqual([0.2, 0.2]);
  });

  here("phi is known for members with heartbeats, and capabilities are announced", async () => {
    const [a, b] = await pool(["a", "b"], (name) => ({ tags: { role: name } }));
    const c = await start("c", { state: false, seeds: [at(a)], tags: { role: "c" } });
    await until(() => a.member("c") !== undefined && c.member("b") !== undefined, "company");
    await until(() => a.phi("b") !== undefined && b.phi("a") !== undefined, "heartbeats");
    expect([a.phi("a"), a.phi("c"), a.phi("nobody")]).toEqual([0, undefined, undefined]);
    // The tag `hs` shows which members use phi.
    await until(() => a.members().every(({ capabilities }) => !capabilities.includes("q")), "the tags");
    expect(a.member("b")?.phi).toBeGreaterThanOrEqual(0);
    const letters = expect.stringMatching(/^scak[a-z]*$/);
    expect(a.members().map((member) => [member.capabilities, member.tags, "phi" in member])).toEqual([
      [letters, { role: "a" }, true],
      [letters, { role: "b" }, true],
      ["", { role: "c" }, false],
    ]);
    await a.setTags({ role: "new" });
    await until(() => b.member("a")?.tags.role === "new", "the tag");
    expect(b.member("a")).toMatchObject({ capabilities: letters, tags: { role: "new" } });
    expect(await outcome(() => a.setTags({ hs: "1" }))).toBe("BAD_OPTION");
    expect(await outcome(() => start("d", { tags: { hs: "1" } }))).toBe("BAD_OPTION");
    expect(await outcome(() => a.setTags({ big: "x".repeat(502) }))).toBe("TAGS_TOO_LARGE");
    // Without replicated state there is no phi.
    const asked = [() => c.state.get("x"), () => c.shared.entries(), () => c.counters(), () => c.counter("x")];
    const asked2 = [() => c.state.watch(), () => c.aggregate("x", () => 1), () => c.phi("a"), () => c.aggregates()];
    for (const ask of [...asked, ...asked2]) expect(ask).toThrow(expect.objectContaining({ code: "UNSUPPORTED" }));
    expect(await outcome(() => c.state.set("x", 1))).toBe("UNSUPPORTED");
    expect(await outcome(() => c.saveState())).toBe("UNSUPPORTED");
  });

  here("reading a member's phi starts heartbeats; copying, printing and selecting members do not", async () => {
    const [a, b] = await pool(["a", "b"]);
    const peer = () => a.member("b")!;
    expect([JSON.stringify(peer()), inspect(peer()), Object.keys({ ...peer() }).join()].join()).not.toContain("phi");
    expect(a.alive().map(({ name }) => name)).toEqual(["b"]);
    // If reading had started heartbeats, the tag would have changed.
    await a.setTags({ role: "x" });
    await until(() => b.member("a")?.tags.role === "x", "the tag");
    expect(b.member("a")!.capabilities).toContain("q");
    await until(() => peer().phi !== undefined, "heartbeats");
    expect(JSON.parse(JSON.stringify(peer())).phi).toBeGreaterThanOrEqual(0);
    expect("phi" in a.alive()[0]!).toBe(false);
  });

  here("reading the phi of an event's member starts heartbeats", async () => {
    const [a, b] = await pool(["a", "b"]);
    a.on("member-update", (member) => void member.phi);
    await b.setTags({ role: "x" });
    await until(() => b.member("a")?.capabilities.includes("q") === false, "the use of phi");
  });

  here("wrong arguments are refused, and nothing is changed", async () => {
    const a = await start("a", { state: { maxValueBytes: 100, maxKeysPerOwner: 2 } });
    const set = (key: unknown, value: unknown, options = {}) =>
      outcome(() => a.state.set(key as string, value as StateValue, options));
    expect(await set("", 1)).toBe("BAD_KEY_NAME");
    expect(await set("k".repeat(256), 1)).toBe("BAD_KEY_NAME");
    expect(await set("\ud800", 1)).toBe("BAD_KEY_NAME");
    expect(await set(1, 1)).toBe("BAD_KEY_NAME");
    expect(await set("k", undefined)).toBe("BAD_VALUE");
    expect(await set("k", "x".repeat(98))).toBe("VALUE_TOO_LARGE");
    expect(await set("k", new Uint8Array(100))).toBe("VALUE_TOO_LARGE");
    expect(await set("k", new Uint8Array(99))).toBe("resolved");
    expect(await set("k", 1, { ttl: 0 })).toBe("BAD_OPTION");
    expect(await set("k", 1, { ttl: 1.5 })).toBe("BAD_OPTION");
    expect(await set("l", 1)).toBe("resolved");
    expect(await set("m", 1)).toBe("TOO_MANY_KEYS");
    expect(await set("k", 1, aborted)).toBe("ABORTED");
    expect(await outcome(() => a.shared.set("", 1))).toBe("BAD_KEY_NAME");
    expect(await outcome(() => a.shared.delete("x", aborted))).toBe("ABORTED");
    const noSignal = { signal: {} as AbortSignal };
    expect(await set("k", 1, noSignal)).toBe("BAD_OPTION");
    expect(await outcome(() => a.state.delete("k", noSignal))).toBe("BAD_OPTION");
    expect(await outcome(() => a.counter("n").add(1, noSignal))).toBe("BAD_OPTION");
    expect(await outcome(async () => a.state.entries(/k/ as unknown as string))).toBe("BAD_OPTION");
    expect([a.state.get("k"), a.shared.entries()]).toEqual([Buffer.alloc(99), []]);
    expect(await outcome(async () => a.state.of(undefined as unknown as string))).toBe("BAD_OPTION");
    expect(await outcome(() => a.counter("n").add(0.5))).toBe("BAD_OPTION");
    expect(await outcome(() => a.counter("n").add(2 ** 53))).toBe("BAD_OPTION");
    expect(await outcome(() => a.counter("n").add(1, aborted))).toBe("ABORTED");
    await a.counter("n").add(Number.MAX_SAFE_INTEGER);
    expect(await outcome(() => a.counter("n").add(1))).toBe("COUNTER_OVERFLOW");
    expect(a.counter("n").value()).toBe(2n ** 53n - 1n);
    // Both kinds of node have the same limit. For a worker thread the test would need too many messages.
    if (!variant.isolate) {
      await Promise.all(Array.from({ length: 16_383 }, (_, i) => a.counter(`c${i}`).add()));
      expect(await outcome(() => a.counter("one more").add())).toBe("TOO_MANY_COUNTERS");
    }
    expect(await outcome(() => Promise.resolve(a.counter("")))).toBe("threw BAD_KEY_NAME");
    const open = (name: string, options = {}) => outcome(async () => a.aggregate(name, () => 1, options));
    expect([await open("x"), await open("x")]).toEqual(["resolved", "ALREADY_OPEN"]);
    expect([await open(""), await open("é".repeat(33))]).toEqual(["BAD_KEY_NAME", "BAD_KEY_NAME"]);
    expect([await open("y", { roundMs: 0 }), await open("y", { epochRounds: 5 })]).toEqual([
      "BAD_OPTION",
      "BAD_OPTION",
    ]);
    const bounds = [{ least: 1, greatest: 1 }, { least: Number.NaN }, { greatest: "1" }];
    for (const bound of bounds) expect(await open("y", bound)).toBe("BAD_OPTION");
    for (let i = 1; i < 256; i++) a.aggregate(`a${i}`, () => undefined);
    expect(await open("one more")).toBe("TOO_MANY_AGGREGATES");
  });

  here("everything written before a close arrives", async () => {
    const [a, b, c] = await pool(["a", "b", "c"]);
    await Promise.all(Array.from({ length: 500 }, (_, i) => c.shared.set(`k/${i}`, i)));
    for (let i = 0; i < 8; i++) await c.counter("n").add();
    await c.close();
    await until(() => a.shared.count() === 500 && b.shared.count() === 500, "keys");
    await until(() => a.counter("n").value() === 8n && b.counter("n").value() === 8n, "counts");
  });

  here("everything written before a leave arrives", async () => {
    const [a, b, c] = await pool(["a", "b", "c"]);
    await Promise.all(Array.from({ length: 500 }, (_, i) => c.shared.set(`k/${i}`, i)));
    for (let i = 0; i < 8; i++) await c.counter("n").add();
    await Promise.all([c.leave(), c.close()]);
    await until(() => a.shared.count() === 500 && b.shared.count() === 500, "keys");
    await until(() => a.counter("n").value() === 8n && b.counter("n").value() === 8n, "counts");
  });

  here("a counter is deleted everywhere, and one with a time to live ends by itself", async () => {
    const [a, b, c] = await pool(["a", "b", "c"]);
    await a.counter("jobs").add(3);
    // On a busy machine it may end before the others get it.
    await b.counter("minute").add(2, { ttl: 1500 });
    await until(() => c.counter("jobs").value() === 3n, "counts");
    expect([await c.counter("jobs").delete(), await c.counter("jobs").delete()]).toEqual([true, false]);
    expect([c.counter("jobs").value(), c.shared.entries(), c.shared.count()]).toEqual([0n, [], 0]);
    await until(() => [a, b, c].every((node) => node.counters().length === 0), "the ends");
    await a.counter("jobs").add();
    await until(() => c.counter("jobs").value() === 1n && c.counter("jobs").contribution("a") === 1n, "a new count");
    expect(await outcome(() => a.counter("x").add(1, { ttl: 0 }))).toBe("BAD_OPTION");
    expect(await outcome(() => a.shared.set("\0counter/x", 1))).toBe("BAD_KEY_NAME");
  });

  here("after a leave or close, reading works and writing is refused", async () => {
    const [a, b] = await pool(["a", "b"]);
    await b.state.set("x", 1);
    await b.counter("n").add(4);
    const commands = async (node: HearsayNode) => [
      await outcome(() => node.state.set("y", 1)),
      await outcome(() => node.state.delete("x")),
      await outcome(() => node.shared.set("y", 1)),
      await outcome(() => node.counter("n").add()),
      await outcome(() => node.saveState()),
      await outcome(() => Promise.resolve(node.aggregate("z", () => 1))),
    ];
    await b.leave();
    expect(await commands(b)).toEqual([...Array(5).fill("LEFT"), "threw LEFT"]);
    await a.close();
    expect(await commands(a)).toEqual([...Array(5).fill("CLOSED"), "threw CLOSED"]);
    expect([b.state.get("x"), b.counter("n").value(), b.counters()]).toEqual([1, 4n, ["n"]]);
  });
});

test("a change of the system's clock is detected, with one check a second", () => {
  let wall = 1_000_000;
  const watch = new ClockChangeMonitor(1_000_000, () => wall);
  expect(watch.look(0)).toBeUndefined();
  wall += 60_000;
  expect(watch.look(999)).toBeUndefined();
  expect(watch.look(1_000)).toBe(1_060_000);
  wall += 1_049;
  expect(watch.look(2_000)).toBeUndefined();
  wall += 1_001;
  expect(watch.look(3_000)).toBeUndefined();
  wall += 1_001;
  expect(watch.look(4_000)).toBe(1_063_051);
  wall -= 61_000;
  expect(watch.look(5_000)).toBe(1_002_051);
});
