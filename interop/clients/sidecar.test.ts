/** The examples of docs/start/sidecar-or-library.md, run as printed: Python, Go and shell programs that use the HTTP API of an agent. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Agent, canNetns, hearsayMembers, mayEnd, mendedMs, Pool, statusOf, waitFor } from "../harness.ts";
import { Network } from "../network.ts";

const page = readFileSync(fileURLToPath(new URL("../../docs/start/sidecar-or-library.md", import.meta.url)), "utf8");

/** The code of a section. */
function example(section: string): string {
  const [, code] = new RegExp(`^## ${section}\\n.*?^\`\`\`\\w+\\n(.*?)^\`\`\``, "ms").exec(page) ?? [];
  return code!;
}

describe.skipIf(!canNetns)("the examples of the page", () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-sidecar-"));
  const file = (name: string, text: string) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  let network: Network;
  let pool: Pool;
  let agent: Agent;
  let other: Agent;

  beforeAll(async () => {
    // In a namespace of their own, the examples can use the address that the page names.
    network = new Network(2);
    pool = new Pool("sidecar");
    const [here, there] = network.hosts;
    other = await pool.hearsay({ host: there!, tags: { role: "web", port: "8081" } });
    // The flags of the page, without those that the pool sets.
    const line = /^hearsay agent (.*)$/m.exec(page)![1]!.split(" ");
    const flags = line.filter((word) => !/^-(retry-join|encrypt)/.test(word));
    agent = await pool.hearsay({ host: here!, join: other, flags });
    await waitFor(async () => (await statusOf(other.name, agent)) === "alive");
  });
  afterAll(async () => {
    await pool?.[Symbol.asyncDispose]();
    await network?.[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  });

  test("Python: the list of web servers follows the pool", async () => {
    let output = "";
    const program = pool.run([...agent.host!.enter, "python3", file("servers.py", example("Python"))]);
    for (const stream of [program.stdout!, program.stderr!]) stream.on("data", (text) => (output += text));
    const lastLineIs = (...addresses: readonly string[]) => {
      const line = `[${addresses.map((address) => `'${address}'`).join(", ")}]`;
      return waitFor(
        () => output.trimEnd().split("\n").at(-1) === line,
        mendedMs,
        () => output,
      );
    };
    const second = `${other.address}:8081`;
    await lastLineIs(second);
    const tags = { role: "web", port: "8082" };
    const third = await pool.hearsay({ host: other.host!, port: 7950, join: other, tags });
    await lastLineIs(second, `${third.address}:8082`);
    await third.leave();
    await lastLineIs(second);
  });

  test("Go: the owner of a key", async () => {
    const binary = join(folder, "owner");
    await promisify(execFile)("go", ["build", "-o", binary, file("owner.go", example("Go"))]);
    const [enter, ...args] = [...agent.host!.enter, binary, "user:42"];
    const { stdout } = await promisify(execFile)(enter!, args);
    expect([`${agent.name} at ${agent.address}:8080\n`, `${other.name} at ${other.address}:8081\n`]).toContain(stdout);
  });

  test("shell: a tag shows whether the program runs", async () => {
    const upTag = async () => (await hearsayMembers(other)).find(({ name }) => name === agent.name)?.tags.up;
    const program = pool.run([...agent.host!.enter, "sh", file("run.sh", example("Shell")), "cat"]);
    await waitFor(async () => (await upTag()) === "yes");
    mayEnd(program).stdin!.end();
    await waitFor(async () => (await upTag()) === undefined);
  });
});
