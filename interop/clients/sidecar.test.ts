/** The examples of docs/start/sidecar-or-library.md, run as printed: Python, Go and shell programs that use the HTTP API of an agent. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Agent, canNetns, hearsayMembers, mendedMs, Pool, statusOf, waitFor } from "../harness.ts";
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
  let flags: string[];

  beforeAll(async () => {
    // In a namespace of their own, the examples can use the address that the page names.
    network = new Network(2);
    pool = new Pool("sidecar");
    const [here, there] = network.hosts;
    other = await pool.hearsay({
      host: there!,
      tags: { role: "web", port: "8081" },
      flags: ["-http-addr=127.0.0.1:7374"],
    });
    // The flags of the page, without those that the pool sets.
    const line = /^hearsay agent (.*)$/m.exec(page)![1]!.split(" ");
    flags = line.filter((word) => !/^-(retry-join|encrypt)/.test(word));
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

  test("shell: another member lists the service while the service answers and its agent runs", async () => {
    const { name } = agent;
    const host = agent.host!;
    async function isListed() {
      const [enter, ...args] = [...other.host!.enter, "curl", "-sSf", "http://127.0.0.1:7374/v1/alive?tag=up=yes"];
      return (await promisify(execFile)(enter!, args)).stdout.includes(`"${name}"`);
    }
    const untilListed = () => waitFor(isListed);
    const untilUnlisted = () => waitFor(async () => !(await isListed()));
    const server = 'http.createServer((_, response) => response.end()).listen(8080, "127.0.0.1")';

    pool.run([...host.enter, "sh", file("check.sh", example("Shell"))]);
    const service = pool.run([...host.enter, process.execPath, "-e", server]);
    await untilListed();

    service.kill("SIGSTOP");
    await untilUnlisted();
    service.kill("SIGCONT");
    await untilListed();

    await agent.kill();
    await untilUnlisted();
    const config = file("agent.json", "{}");
    agent = await pool.hearsay({ name, host, join: other, flags: [...flags, `-config-file=${config}`] });
    await untilListed();

    file("agent.json", JSON.stringify({ tags: { reloaded: "yes" } }));
    process.kill(agent.pid, "SIGHUP");
    await waitFor(async () => (await hearsayMembers(other)).some(({ tags }) => tags.reloaded === "yes"));
    await untilListed();

    service.kill("SIGKILL");
    await untilUnlisted();
  });
});
