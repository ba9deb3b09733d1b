/** Tests the snapshot of a node with real files, and with pools of which some members have gone. */

import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { closedAddress } from "../../../../tests/loopback.ts";
import type { Logger } from "../api/api.ts";
import { until } from "../testing/fake-machine.ts";
import { at, eventsAt, Nodes, outcome, variants } from "../testing/variants.ts";
import { SnapshotRecorder } from "./snapshot-recorder.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-memory-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let files = 0;
const freshPath = () => join(folder, `${++files}.snapshot`);

const nodes = new Nodes(variants[0]!);
const silent: Server[] = [];
afterEach(async () => {
  await nodes.close();
  for (const server of silent.splice(0)) server.close();
});

/** A logger that keeps its lines. */
function keeper() {
  const lines: string[] = [];
  const keep = (level: string) => (_: object, message: string) => lines.push(`${level} ${message}`);
  const logger: Logger = {
    trace: keep("trace"),
    debug: keep("debug"),
    info: keep("info"),
    warn: keep("warn"),
    error: keep("error"),
  };
  return { lines, logger };
}

const linesOf = (path: string) => readFileSync(path, "utf8").split("\n").filter(Boolean);

test("joins, leaves and failures are recorded, and the Lamport times", async () => {
  const path = freshPath();
  const [a, b, c] = await nodes.pool(["a", "b", "c"], (name) => (name === "a" ? { snapshotPath: path } : {}));
  await b.userEvent("told");
  await b.leave();
  await c.close();
  await until(() => a.member("b")?.status === "left" && a.member("c")?.status === "failed", "departures");
  const { memberTime, eventTime, queryTime } = a.stats();
  await a.close();
  const lines = linesOf(path);
  for (const node of [a, b, c]) expect(lines).toContain(`alive: ${node.name} ${at(node)}`);
  expect(lines).toContain("not-alive: b");
  expect(lines).toContain("not-alive: c");
  expect(lines).toContain(`# failed: c ${at(c)}`);
  expect(lines.some((line) => line.startsWith("# failed: b"))).toBe(false);
  expect(lines).not.toContain("not-alive: a");
  expect(lines).toContain(`clock: ${memberTime - 1}`);
  expect(lines).toContain(`event-clock: ${eventTime - 1}`);
  expect(queryTime).toBeLessThanOrEqual(1);
});

test.each(["closed", "killed"])(
  "%s and started again, a node is told what it missed and nothing twice",
  async (end) => {
    const path = freshPath();
    const [b, a] = await nodes.pool(["b", "a"], (name) => (name === "a" ? { snapshotPath: path } : {}));
    // Sent before the node stops that will miss them, with Lamport times of events that it has seen.
    const lagging = await nodes.start("lagging");
    await lagging.userEvent("on its way");
    await lagging.userEvent("of equal time");
    const before = eventsAt(a);
    await b.userEvent("one");
    await a.userEvent("two", new TextEncoder().encode("payload"));
    await until(() => before.length === 2, "the events");
    let copy = path;
    if (end === "killed") {
      // A copy of the file at some moment. The torture test of the snapshot shows that lines reach the system in time.
      await until(() => linesOf(path).filter((line) => line.startsWith("# seen-event: ")).length === 2, "the lines");
      copyFileSync(path, (copy = freshPath()));
    }
    await a.close();
    await lagging.join([at(b)]);
    await b.userEvent("in its absence");

    const again = await nodes.start("a", { snapshotPath: copy });
    const seen = eventsAt(again);
    const missed = ["in its absence ", "of equal time ", "on its way "];
    await until(() => seen.length === missed.length, "what was missed");
    await again.join([at(b), at(lagging)], { replay: true });
    expect([...seen].sort()).toEqual(missed);
    await again.close();

    const third = await nodes.start("a", { snapshotPath: copy });
    const twice = eventsAt(third);
    await third.join([at(b), at(lagging)], { replay: true });
    await b.userEvent("last");
    await until(() => twice.length > 0, "the last");
    expect(twice).toEqual(["last "]);
  },
);

test("after a Serf agent has used the file, all events up to its time count as seen", async () => {
  const path = freshPath();
  const [b, a] = await nodes.pool(["b", "a"], (name) => (name === "a" ? { snapshotPath: path } : {}));
  const lagging = await nodes.start("lagging");
  for (const name of ["seen by serf", "past", "too"]) await lagging.userEvent(name);
  await b.userEvent("one");
  await until(() => a.stats().eventTime === 2, "the event");
  await a.close();
  // As Serf does: it repeats the line of each member that it meets, and writes times only if they are new.
  writeFileSync(path, `alive: a ${at(a)}\nalive: b ${at(b)}\nevent-clock: 2\n`, { flag: "a" });
  await lagging.join([at(b)]);
  const again = await nodes.start("a", { snapshotPath: path });
  const seen = eventsAt(again);
  await until(() => seen.length > 0, "what Serf had not seen");
  await again.join([at(b), at(lagging)], { replay: true });
  expect(seen).toEqual(["too "]);
});

test("events that an aborted start has not delivered do not count as seen", async () => {
  const path = freshPath();
  const [b, a] = await nodes.pool(["b", "a"], (name) => (name === "a" ? { snapshotPath: path } : {}));
  await a.close();
  await b.userEvent("missed");
  const controller = new AbortController();
  const { logger } = keeper();
  const debug = (_: object, line: string) => line === "user-event: missed" && controller.abort();
  const options = { snapshotPath: path, seeds: [at(b)], logger: { ...logger, debug }, signal: controller.signal };
  expect(await outcome(() => nodes.start("a", options))).toBe("ABORTED");
  const again = await nodes.start("a", { snapshotPath: path });
  const seen = eventsAt(again);
  await until(() => seen.length > 0, "the event again");
  expect(seen).toEqual(["missed "]);
});

test("a node that was renamed does not count itself as another member", async () => {
  const path = freshPath();
  const first = await nodes.start("old", { snapshotPath: path });
  const bind = at(first);
  await first.close();
  writeFileSync(path, `alive: gone ${await closedAddress()}\n`, { flag: "a" });
  const { lines, logger } = keeper();
  await nodes.start("new", { snapshotPath: path, bind, logger });
  const verdict = () => lines.find((line) => /rejoined the pool|none of the/.test(line));
  await until(() => verdict() !== undefined, "the line");
  expect(verdict()).toBe("warn none of the 1 members in the snapshot can be reached");
});

test("a file from a Serf agent: its times are not seen again, its members are tried until one answers", async () => {
  // One member accepts connections and never answers, one refuses them, one is alive; and this node's own name at another
  // address.
  const mute = createServer((socket) => socket.on("error", () => {})).listen(0, "127.0.0.1");
  silent.push(mute);
  await until(() => mute.listening);
  const other = await nodes.start("other node");
  const path = freshPath();
  const [elsewhere, gone] = [await closedAddress(), await closedAddress()];
  writeFileSync(
    path,
    `alive: me ${elsewhere}\nalive: mute 127.0.0.1:${(mute.address() as { port: number }).port}\n` +
      `alive: gone ${gone}\nalive: other node ${at(other)}\nclock: 70\nevent-clock: 80\nquery-clock: 90\n`,
  );
  const { lines, logger } = keeper();
  const config = { probeIntervalMs: 200, probeTimeoutMs: 80, gossipIntervalMs: 20, streamTimeoutMs: 1500 };
  const me = await nodes.start("me", { snapshotPath: path, logger, config });
  expect(me.stats()).toMatchObject({ memberTime: expect.any(Number), eventTime: 81, queryTime: 91 });
  expect(me.stats().memberTime).toBeGreaterThan(70);
  await until(() => me.member("other node")?.status === "alive", "company");
  expect(lines).toContainEqual(expect.stringContaining(`rejoined the pool via other node ${at(other)}`));
  expect(lines.filter((line) => line.includes(elsewhere))).toEqual([]);
});

test("the start does not wait for members that do not answer", async () => {
  const mute = createServer((socket) => socket.on("error", () => {})).listen(0, "127.0.0.1");
  silent.push(mute);
  await until(() => mute.listening);
  const path = freshPath();
  writeFileSync(path, `alive: mute 127.0.0.1:${(mute.address() as { port: number }).port}\n`);
  const config = { streamTimeoutMs: 1_000_000 };
  expect((await nodes.start("me", { snapshotPath: path, config })).stats().alive).toBe(1);
});

test("no member in the file answers: one warning, and the node runs", async () => {
  const path = freshPath();
  writeFileSync(path, `alive: gone ${await closedAddress()}\nalive: away ${await closedAddress()}\n`);
  const { lines, logger } = keeper();
  const me = await nodes.start("me", { snapshotPath: path, logger });
  await until(() => lines.some((line) => line.startsWith("warn none of the 2 members")), "the line");
  expect(me.members()).toHaveLength(1);
  await me.close();
  expect(lines.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("a start that is aborted while members in the file are contacted logs no warning", async () => {
  const mute = createServer((socket) => socket.on("error", () => {})).listen(0, "127.0.0.1");
  silent.push(mute);
  await until(() => mute.listening);
  const path = freshPath();
  writeFileSync(path, `alive: mute 127.0.0.1:${(mute.address() as { port: number }).port}\n`);
  const { lines, logger } = keeper();
  const start = new AbortController();
  mute.once("connection", () => start.abort());
  const started = nodes.start("me", { snapshotPath: path, logger, signal: start.signal });
  await expect(started).rejects.toMatchObject({ code: "ABORTED" });
  expect(lines.filter((line) => /^(warn|error)/.test(line))).toEqual([]);
});

test("a leave is not announced before it is recorded, however slow the disk is", async () => {
  const [a, b] = await nodes.pool(["a", "b"], (name) => (name === "a" ? { snapshotPath: freshPath() } : {}));
  let record = () => {};
  const recorded = new Promise<void>((resolve) => (record = resolve));
  const noting = vi.spyOn(SnapshotRecorder.prototype, "leave").mockReturnValue(recorded);
  const leaving = a.leave();
  const before = b.stats().packetsReceived;
  await until(() => b.stats().packetsReceived > before + 5, "packets");
  expect(b.member("a")?.status).toBe("alive");
  record();
  await leaving;
  noting.mockRestore();
  await until(() => b.member("a")?.status === "left", "the leave");
});

test("a leave is recorded before it is announced; with an unreadable file nothing is started", async () => {
  const path = freshPath();
  const [a, b] = await nodes.pool(["a", "b"], (name) => (name === "a" ? { snapshotPath: path } : {}));
  // When another member learns of the leave, the line must be in the file.
  const noted = new Promise((resolve) => b.on("member-leave", () => resolve(linesOf(path).includes("leave"))));
  await a.leave();
  expect(await noted).toBe(true);
  expect(
    linesOf(path)
      .slice(linesOf(path).indexOf("leave") + 1)
      .filter((line) => !/clock: \d+$/.test(line)),
  ).toEqual([]);

  expect(await outcome(() => nodes.start("c", { bind: at(a), snapshotPath: folder }))).toBe("SNAPSHOT");
  // The port is free again.
  await nodes.start("c", { bind: at(a) });
});
