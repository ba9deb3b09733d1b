/**
 * The examples and samples that wait for long leave the pool when a signal ends them. A program that only exits would count as a failed
 * member, which can halt a roll-out.
 */
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NodeOptions } from "hearsay";
import ts from "typescript-5.4";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { closedAddress, freePort, loopback } from "../../tests/loopback.ts";
import { needsUnix } from "../../tests/needs.ts";
import { mayEnd, watch } from "../children.ts";

const { createDevice, createNode }: typeof import("hearsay") = await import(join(root, "dist/index.js"));
const { waitForRollout }: typeof import("hearsay/app") = await import(join(root, "dist/app.js"));

const unix = needsUnix("signals");
const key = randomBytes(32).toString("base64");
const read = (path: string) => readFileSync(join(root, path), "utf8");

/** A project's folder, and the pool's first member. */
async function openSite(options: NodeOptions = {}) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-interrupted-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(root, join(folder, "node_modules/hearsay"));
  const files = { folder: join(folder, "peer") };
  const peer = await createNode({ name: "peer", bind: `${loopback}:0`, keys: [key], files, ...options });
  onTestFinished(() => peer.close());
  const seed = `${loopback}:${peer.port}`;

  /** Starts a program as the member `program`. */
  function start(source: string, variables = {}, args: string[] = []) {
    const target = { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ES2022 };
    writeFileSync(join(folder, "program.mjs"), ts.transpile(source, target));
    const pool = { HEARSAY_SEEDS: seed, HEARSAY_BIND: `${loopback}:0`, HEARSAY_ENCRYPT_KEY: key };
    const env = { ...pool, HEARSAY_NAME: "program", ...variables };
    const child = watch(spawn(process.execPath, ["program.mjs", ...args], { cwd: folder, env }));
    onTestFinished(() => void child.kill("SIGKILL"));
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
    return {
      output: () => output,
      async leavesOn(signal: NodeJS.Signals, exitCode: number) {
        const closed = once(mayEnd(child), "close");
        child.kill(signal);
        expect(await closed, output).toEqual([exitCode, null]);
        await expect.poll(() => peer.member("program")?.status).toBe("left");
      },
    };
  }
  return { folder, peer, seed, start };
}

/** Runs `release.ts` with one gateway, until the only device has booted the bad image. */
async function releaseBadImage(options: NodeOptions, HEALTHY_FOR_MS: string) {
  const site = await openSite({ devices: true, rolloutOperators: "any", ...options });
  const board = { booted: "1.0" };
  const firmware = {
    version: () => board.booted,
    isHealthy: () => board.booted === "1.0",
    apply: (version: string) => (board.booted = version),
  };
  const files = { folder: join(site.folder, "device") };
  const terms = {
    bind: `${loopback}:0`,
    power: "battery",
    periodMs: 2000,
    awakeMs: 1500,
    rolloutOperators: "any",
  } as const;
  const device = await createDevice({ seeds: [site.seed], keys: [key], files, ...terms, rollouts: { firmware } });
  onTestFinished(() => device.close());
  await expect.poll(async () => (await site.peer.devices()).rollouts[0]?.versions).toHaveLength(1);
  for (const version of ["1.0", "2.0"]) writeFileSync(join(site.folder, `firmware-${version}.bin`), version);
  const source = read("examples/designs/firmware/release.ts");
  const release = site.start(source, { CANARIES: "1", HEALTHY_FOR_MS }, ["1.0", "2.0"]);
  await expect.poll(() => board.booted).toBe("2.0");
  return { gateway: site.peer, release, board };
}

test("after Ctrl-C in release.ts, the only gateway rolls the canary back, also with isolate", unix, async () => {
  const { gateway, release, board } = await releaseBadImage({ isolate: true }, "8000");
  await release.leavesOn("SIGINT", 130);
  expect(await waitForRollout(gateway, "firmware")).toMatchObject({ phase: "back", returning: 0 });
  expect(board.booted).toBe("1.0");
});

test("release.ts leaves on SIGTERM, and a wait with isolate ends with its node", unix, async () => {
  const { gateway, release } = await releaseBadImage({ isolate: true }, "3600000");
  const outcome = waitForRollout(gateway, "firmware").catch((error: unknown) => error);
  await release.leavesOn("SIGTERM", 143);
  await gateway.leave();
  expect(await outcome).toMatchObject({ code: "LEFT" });
});

test("release.ts reports a halt once, and ends on SIGHUP", unix, async () => {
  const { gateway, release } = await releaseBadImage({}, "3600000");
  const lost = { bind: `${loopback}:0`, keys: [key], seeds: [`${loopback}:${gateway.port}`] };
  const others = await Promise.all(["lost-1", "lost-2"].map((name) => createNode({ ...lost, name })));
  await expect.poll(() => others.map((node) => node.alive().length)).toEqual([3, 3]);
  await Promise.all(others.map((node) => node.close()));
  await expect.poll(release.output).toContain("warning: the roll-out of firmware is halted");
  await release.leavesOn("SIGHUP", 129);
  expect(release.output().match(/warning: the roll-out/g)).toHaveLength(1);
});

test.for(["SIGINT", "SIGTERM", "SIGHUP"] as const)("the script of scripts.md leaves on %s", unix, async (signal) => {
  const { peer, start } = await openSite({ rolloutOperators: "any" });
  await peer.rollout("firmware", { version: "1", apply() {} });
  await peer.rollouts.start("firmware", "2", { forMs: 3_600_000 });
  const script = start(/## A script that waits for long.*?```js\n(.*?)```/s.exec(read("docs/guides/scripts.md"))![1]!);
  await expect.poll(() => peer.member("program")?.status).toBe("alive");
  await script.leavesOn(signal, 130);
});

// `run.full.test.ts` has the signals that `run` handles by itself.
test.for([
  ["designs/member-list/server.ts", "ready"],
  ["designs/cluster-totals/server.ts", "requests: "],
  ["designs/firmware/gateway.ts", "ready"],
  ["designs/two-data-centres/server.ts", "banner: "],
  ["workers/app.mjs", "ready"],
] as const)("%s leaves on SIGHUP", unix, async ([path, readyText]) => {
  const { start } = await openSite({ tags: { zone: "eu" } });
  const wan = await closedAddress();
  const variables = { HTTP_HOST: loopback, HTTP_PORT: await freePort(), ZONE: "eu", WAN_SEEDS: wan, WAN_BIND: wan };
  const server = start(read(`examples/${path}`), { ...variables, OPERATOR_KEYS: "A".repeat(43) });
  await expect.poll(server.output).toContain(readyText);
  await server.leavesOn("SIGHUP", 0);
});

test("each example that joins the pool of its environment handles SIGHUP", () => {
  const paths = readdirSync(join(root, "examples"), { recursive: true, encoding: "utf8" });
  // NestJS handles all three signals after `enableShutdownHooks`.
  const programs = paths.filter((path) => /\.(ts|m?js)$/.test(path) && !/^nestjs|node_modules/.test(path));
  const members = programs.filter((path) => read(`examples/${path}`).includes("optionsFromEnv("));
  expect(members.length).toBeGreaterThan(0);
  expect(members.filter((path) => !read(`examples/${path}`).includes('"SIGHUP"'))).toEqual([]);
});
