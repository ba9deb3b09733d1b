/**
 * Runs the shell commands of the pages about roll-outs. Only addresses, paths and waiting times are replaced.
 * The commands give a roll-out and a rollback.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode } from "hearsay";
import { afterAll, describe, expect, it } from "vitest";
import { mayEnd, mendedMs, Pool, program, waitFor } from "../harness.ts";

const root = mkdtempSync(join(tmpdir(), "hearsay-pages-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const key = Buffer.alloc(32, 1).toString("base64");

const blocksOf = (page: string) =>
  Array.from(
    readFileSync(new URL(`../../docs/${page}`, import.meta.url), "utf8").matchAll(/^```sh\n(.*?)^```/gms),
    ([, text]) => text!,
  );

/** A folder with the command `hearsay`, and a function that runs a script there. */
function terminal(pool: Pool, variables = "") {
  const folder = mkdtempSync(join(root, "page-"));
  const { address } = pool.place("agent");
  writeFileSync(
    join(folder, "hearsay"),
    `#!/bin/sh\nexec ${program("hearsay")
      .map((word) => `'${word}'`)
      .join(" ")} "$@"\n`,
    { mode: 0o755 },
  );
  const run = (script: string) => {
    const own = script
      .replace(
        /^(\S+=\S+ )?hearsay agent( -bind=\S+)?/m,
        `exec env $1hearsay agent -bind=${address} -rpc-addr=${address}:7373`,
      )
      .replace(/^(\S+) hearsay device /m, `exec env $1 hearsay device -bind=${address} -period=2s `);
    const child = pool.run([
      "sh",
      "-c",
      `cd '${folder}'; export PATH="$PWD:$PATH" SERF_RPC_ADDR=${address}:7373 ${variables}\n${own}`,
    ]);
    // Agents and devices run until the end of the test. The tests check the exit codes of all other scripts.
    if (own === script) mayEnd(child);
    const result = { output: "", code: new Promise((resolve) => child.on("close", resolve)) };
    for (const stream of [child.stdout!, child.stderr!]) {
      stream.on("data", (text) => {
        result.output += text;
      });
    }
    return result;
  };
  const until = (script: string, other: { output: string }) =>
    waitFor(
      async () => (await run(script).code) === 0,
      mendedMs / 2,
      () => other.output,
    );
  return { folder, address, run, until, read: (file: string) => readFileSync(join(folder, file), "utf8").trim() };
}

describe.concurrent("the commands of", () => {
  it("docs/fleets/rollouts.md", async () => {
    await using pool = new Pool("page");
    const { run, until, read } = terminal(pool);
    const [first, second] = blocksOf("fleets/rollouts.md");
    await until("hearsay state get rollout/app", run(first!));
    const commands = run(second!);
    expect([await commands.code, read("installed")], commands.output).toEqual([3, "1.1"]);
    expect(commands.output).toMatch(/state +complete\n.*AT THE ROLLBACK.*unhealthy +1.2-bad: exit status 1/s);
  });

  it("docs/fleets/sleeping-devices.md", async () => {
    await using pool = new Pool("page");
    const { folder, address, run, until, read } = terminal(pool, `HEARSAY_ENCRYPT_KEY=${key}`);
    // The gateway is also the operator's agent.
    const operator = await createNode({ bind: `${address}:0`, files: { folder: `${folder}/gateway-files` } });
    const { publicKey } = await operator.rollouts.key();
    await operator.close();
    const local = (text: string) =>
      text
        .replace(/\$\{OPERATOR_KEY:\?\}/, publicKey)
        .replace("/var/lib/hearsay/files", `${folder}/gateway-files`)
        .replaceAll(/\/(?:etc|run|var\/lib|usr\/local\/bin)\/(?=firmware|hearsay)/g, `${folder}/device-`)
        .replaceAll(/10\.0\.0\.\d+/g, address)
        .replace("rollout start", "rollout start -stages=100% -for=8s");
    const [gateway, device, command, rollOut, rollBack] = blocksOf("fleets/sleeping-devices.md").map(local);
    const files = {
      "device-firmware": command!,
      "install-image": '#!/bin/sh\ncp "$1" flash\necho "$HEARSAY_VERSION" > device-firmware-version\n',
      "image-1.0.bin": "old",
      "image-2.0.bin": "new",
      "device-firmware-version": "1.0\n",
      "device-firmware-works": "",
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o755 });
    await until("hearsay members", run(gateway!));
    await until("hearsay devices | grep firmware", run(device!));
    const forward = run(rollOut!);
    expect([await forward.code, read("flash")], forward.output).toEqual([0, "new"]);
    const back = run(rollBack!);
    expect([await back.code, read("flash")], back.output).toEqual([3, "old"]);
  });
});
