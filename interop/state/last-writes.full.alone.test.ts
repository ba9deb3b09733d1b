/** A process that ends without a leave sends its last writes, within a limit in real time. The scripts are real processes, which use `dist`. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { bringNode, nodeVersions } from "../../scripts/peers.mjs";
import { launch, mayEnd } from "../children.ts";

const program = fileURLToPath(new URL("./last-writes.mjs", import.meta.url));
const common = { bind: "127.0.0.1:0", keys: [Buffer.alloc(32, 7).toString("base64")] };
const patience = { timeout: 10_000 };

async function startServer(options: NodeOptions = {}) {
  const server = await createNode({ ...common, name: "web", ...options });
  onTestFinished(() => server.close());
  return server;
}

function newStateFile(): string {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-last-writes-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, "state");
}

interface Script {
  readonly options?: NodeOptions;
  readonly end?: "exit" | "throw" | "listener";
  readonly node?: string;
}

/** `ended` resolves to the script's exit code and standard error. */
function startScript(server: HearsayNode | undefined, story: string, { options, end = "exit", node }: Script = {}) {
  const all = { ...common, name: "script", seeds: server ? [`127.0.0.1:${server.port}`] : [], ...options };
  const child = mayEnd(launch([node ?? process.execPath, program, JSON.stringify(all), story, end]));
  let errors = "";
  child.stderr!.on("data", (text) => (errors += text));
  return { child, ended: once(child, "close").then(([code]) => ({ code, errors })) };
}

const quiet = { code: 0, errors: "" };

async function expectEachKind(script: Script, serverOptions?: NodeOptions) {
  const server = await startServer(serverOptions);
  await server.shared.set("old", 1);
  await server.counter("old").add(5);
  const { child, ended } = startScript(server, "each kind", script);
  await once(child.stdout!, "data");
  await server.shared.set("unseen", 1);
  child.stdin!.write("\n");
  const { code, errors } = await ended;
  expect(errors).not.toContain("Hearsay");
  expect(code).toBe(script.end === "throw" ? 1 : 0);
  const held = () => ({
    shared: ["unseen", "old", "new"].map((key) => server.shared.get(key)),
    large: [server.shared.get("large"), server.state.of("script").get("large")].map((value) => String(value).length),
    role: server.state.of("script").get("role"),
    counts: ["old", "new"].map((name) => server.counter(name).value()),
  });
  await expect
    .poll(held, patience)
    .toEqual({ shared: [undefined, undefined, 1], large: [65_500, 5000], role: "script", counts: [0n, 2n] });
}

// Node.js does not document that a packet leaves within `send`, or that a worker thread runs during the listeners of `exit`.
test.each([nodeVersions.oldest, "22.12.0", nodeVersions.fast])(
  "each kind of write leaves at an exit of Node.js %s",
  async (version) => {
    const node = await bringNode(version);
    await expectEachKind({ node });
    await expectEachKind({ node, end: "throw", options: { isolate: true } });
  },
);

test("each kind of write leaves at an uncaught exception, with signed claims", async () => {
  const options = { signedClaims: "enforce" } as const;
  await expectEachKind({ end: "throw", options }, options);
});

const newWrites = (node: HearsayNode) => [node.shared.get("new"), node.counter("new").value()];

test("writes leave at an exit within a listener", async () => {
  const server = await startServer();
  const { child, ended } = startScript(server, "unawaited", { end: "listener" });
  await once(child.stdout!, "data");
  await server.userEvent("stop");
  expect(await ended).toEqual(quiet);
  await expect.poll(() => newWrites(server), patience).toEqual([1, 2n]);
});

test.each([false, true])("writes that no call has awaited are logged and sent (isolate: %s)", async (isolate) => {
  const server = await startServer();
  const stateFile = newStateFile();
  expect(await startScript(server, "unawaited", { options: { stateFile, isolate } }).ended).toEqual(quiet);
  await expect.poll(() => newWrites(server), patience).toEqual([1, 2n]);
  expect(newWrites(await startServer({ name: "script", stateFile }))).toEqual([1, 2n]);
});

test("an addition that the log has refused does not leave, and is counted", async () => {
  const server = await startServer();
  const { errors } = await startScript(server, "broken log", { options: { stateFile: newStateFile() } }).ended;
  expect(errors).toContain("could not send 1 of its latest writes");
  await expect.poll(() => server.member("script")?.status, patience).toBe("failed");
  expect(newWrites(server)).toEqual([1, 0n]);
});

test.each(["eu", "us"])("writes of the wider scopes leave a script in the zone %s", async (zone) => {
  const place = (name: string, seeds: string[]) => ({
    tags: { zone: name },
    levels: { bind: "127.0.0.1:0", region: "west", seeds },
  });
  const server = await startServer(place("eu", []));
  await server.shared.set("greeting", 1, { scope: "all" });
  await expect.poll(async () => (await server.zones()).bridges.length, patience).toBe(1);
  const bridge = `127.0.0.1:${(await server.zones()).bridges[0]!.port}`;
  // In a zone of its own, the script is the only member, and its peers are in the pool of the bridges.
  const script = startScript(zone === "eu" ? server : undefined, "wide scopes", { options: place(zone, [bridge]) });
  expect(await script.ended).toEqual(quiet);
  for (const scope of ["region", "all"] as const) {
    const held = () => [server.shared.get("large", { scope }), server.counter("new", { scope }).value()];
    await expect.poll(held, patience).toEqual(["x".repeat(5000), 2n]);
  }
});

test("a burst of keys and counts leaves", async () => {
  const server = await startServer();
  expect(await startScript(server, "burst").ended).toEqual(quiet);
  await expect.poll(() => [server.shared.count(), server.counters().length], patience).toEqual([500, 300]);
});

test("a warning counts the writes for which the time is too short, and names no key", async () => {
  const server = await startServer();
  const { code, errors } = await startScript(server, "too much").ended;
  const unsent = Number(/HEARSAY_NOT_HANDED_OVER.*could not send (\d+) of its latest writes/.exec(errors)?.[1]);
  expect(code).toBe(0);
  expect(errors).not.toContain("secret");
  await expect.poll(() => server.shared.count(), patience).toBe(1000 - unsent);
  expect(server.shared.get("secret/999")).toBeDefined();
});

test("the burst of one isolated node leaves the time for another one", async () => {
  const server = await startServer();
  const { errors } = await startScript(server, "two nodes", { options: { isolate: true } }).ended;
  expect(errors).not.toContain('"second" has exited');
  await expect.poll(() => server.shared.entries("second/").length, patience).toBe(10);
});

test("writes that a peer has long held cause no warning", async () => {
  const server = await startServer();
  const { ended } = startScript(server, "long ago");
  await expect.poll(() => server.shared.count(), patience).toBe(1000);
  // The script learns that from the next round of anti-entropy, which no event reports.
  await sleep(3000);
  await server.userEvent("stop");
  expect(await ended).toEqual(quiet);
});

test.each([false, true])("a lone node is quiet (isolate: %s)", async (isolate) => {
  expect(await startScript(undefined, "too much", { options: { isolate } }).ended).toEqual(quiet);
});
