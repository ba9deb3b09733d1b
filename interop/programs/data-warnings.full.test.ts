/** The standard error of scripts without a logger that miss their pool or lose a file, and then call `process.exit()`. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { createNode, type NodeOptions } from "hearsay";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePort, loopback } from "../../tests/loopback.ts";

const library = new URL("../../dist/index.js", import.meta.url);
const bind = `${loopback}:0`;
const keys = (byte: number) => [Buffer.alloc(32, byte).toString("base64")];
const neverJoined = (cause: string) => [expect.stringMatching(`HEARSAY_NEVER_JOINED.*${cause}`)];

async function warningsOf(options: NodeOptions, work = "await node.leave()"): Promise<string[]> {
  const program = `
    import { mkdirSync } from "node:fs";
    import { createNode } from "${library}";
    const options = ${JSON.stringify({ name: "script", bind, ...options })};
    const node = await createNode(options);
    ${work};
    process.exit();`;
  const { stderr } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program]);
  return stderr.split("\n").filter((line) => line.includes("HearsayWarning"));
}

describe.each([false, true])("isolate: %s", (isolate) => {
  test.each(["await node.leave()", ""])("a wrong key warns once, and the right key does not (%s)", async (end) => {
    await using seed = await createNode({ name: "web", bind, keys: keys(1) });
    const options = { isolate, seeds: [`${loopback}:${seed.port}`] };
    const tried = `while (node.health().reasons[0].message.includes("still contacting")) await new Promise(setImmediate)`;
    expect(await warningsOf({ ...options, keys: keys(2) }, `${tried}; ${end}`)).toEqual(neverJoined("same keys"));
    expect(await warningsOf({ ...options, keys: keys(1) }, `await node.ready(); ${end}`)).toEqual([]);
  });

  test("an aggregate's callback that returns a promise or a bigint warns once", async () => {
    const work = `
      const values = { promise: Promise.resolve(1), thenable: { then() {} }, big: 1n, fine: 1, none: undefined, nil: null, nan: NaN };
      await Promise.all(Object.entries(values).map(([name, value]) => new Promise((resolve) => {
        let calls = 0;
        const source = () => {
          if (++calls === 4) resolve();
          return calls === 1 ? undefined : value;
        };
        node.aggregate(name, source, { roundMs: 1, epochRounds: 10 });
      })))`;
    expect((await warningsOf({ isolate }, work)).sort()).toEqual([
      expect.stringMatching(/HEARSAY_NO_READING.*"big" returned a bigint/),
      expect.stringMatching(/HEARSAY_NO_READING.*"promise" returned a promise/),
      expect.stringMatching(/HEARSAY_NO_READING.*"thenable" returned a promise/),
    ]);
  });

  test("a damaged file and a failure of the last save give one warning each", async () => {
    const folder = mkdtempSync(join(tmpdir(), "hearsay-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const stateFile = join(folder, "state");
    writeFileSync(stateFile, "");
    const work = `
      if (!node.health().reasons.some(({ code }) => code === "state-file")) throw new Error("no health reason");
      mkdirSync(options.stateFile + ".new/blocked", { recursive: true });
      await node.close()`;
    expect(await warningsOf({ isolate, stateFile }, work)).toEqual([
      expect.stringMatching(/HEARSAY_DATA.*is empty/),
      expect.stringMatching(/HEARSAY_DATA.*cannot be written/),
    ]);
  });
});

test("a later visitor from the same host does not confirm a clock that is behind the state file", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const stateFile = join(folder, "state");
  await (await createNode({ bind, stateFile })).close();
  const ahead = readFileSync(stateFile, "latin1").replace(/"savedMs":\d+/, `"savedMs":${Date.now() + 7_200_000}`);
  writeFileSync(stateFile, ahead, "latin1");
  await using seed = await createNode({ name: "web", bind });
  const threeQuestions = `
    for (let second = 0; second < 13; second++) await new Promise((resolve) => setTimeout(resolve, 1000));
    await node.join(["${loopback}:${seed.port}"]);
    await new Promise((resolve) => setTimeout(resolve, 3000));
    if (!node.health().reasons.some(({ code }) => code === "clock-behind-file")) throw new Error("confirmed")`;
  const warnings = await warningsOf({ stateFile }, threeQuestions);
  expect(warnings).toEqual([expect.stringMatching(/HEARSAY_DATA.*ahead of this node's clock/)]);
});

test("a seed is silent, and then down", async () => {
  const server = createServer((socket) => socket.on("error", () => {}).resume()).listen(0, loopback);
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const seeds = [`${loopback}:${(server.address() as AddressInfo).port}`];
  expect(await warningsOf({ seeds }, "await node.close()")).toEqual(neverJoined("respond"));
  await once(server.close(), "close");
  expect(await warningsOf({ seeds })).toEqual(neverJoined("connection refused"));
});

test("a node that is its own seed warns only of a seed that rejects it", async () => {
  await using other = await createNode({ name: "web", bind, keys: keys(1) });
  const own = `${loopback}:${await freePort()}`;
  const options = { bind: own, seeds: [own, `${loopback}:${other.port}`], keys: keys(2) };
  expect(await warningsOf(options)).toEqual(neverJoined("same keys"));
  await other.close();
  expect(await warningsOf(options)).toEqual([]);
});

test("under the permission model of Node.js, the error about a file names the flag", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-permission-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const flags = process.allowedNodeEnvironmentFlags;
  const model = [flags.has("--permission") ? "--permission" : "--experimental-permission", "--allow-fs-read=*"];
  if (flags.has("--allow-net")) model.push("--allow-net");
  const errorOf = async (option: string, ...allowed: string[]) => {
    const program = `
      import { createNode } from "${library}";
      const options = ${JSON.stringify({ bind, keys: keys(1), [option]: join(folder, option) })};
      const node = await createNode(options).catch((error) => console.log(error.message));
      await node?.shared.set("key", 1);
      await node?.saveState().then(() => console.log("saved"));
      process.exit();`;
    const args = [...model, ...allowed, "--input-type=module", "-e", program];
    return (await promisify(execFile)(process.execPath, args)).stdout;
  };
  const remedy = "because Node.js runs with --permission; to save files, start Node.js without that flag";
  expect(await errorOf("stateFile")).toContain(remedy);
  expect(await errorOf("snapshotPath")).toContain(remedy);
  // Some versions of Node.js allow the calls of a save with this flag. A node that starts must be able to save, also after a restart.
  const outcome = await errorOf("stateFile", "--allow-fs-write=*");
  if (outcome !== "saved\n") expect(outcome).toContain(remedy);
  expect(await errorOf("stateFile", "--allow-fs-write=*")).toBe(outcome);
});

test("a server in place of the options of run is refused, with the right form", async () => {
  const work = `
    const { run } = await import("${new URL("app.js", library)}");
    await run(node, (await import("node:http")).createServer())`;
  const stderr = expect.stringMatching(/use run\(node, \{ servers: \[server\].*BAD_OPTION/s);
  await expect(warningsOf({}, work)).rejects.toMatchObject({ stderr });
});
