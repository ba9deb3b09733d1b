/** Runs the Python, Go and shell clients in examples/sidecar against an agent that starts as docs/start/does-hearsay-fit.md prints it. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import {
  type Agent,
  type AgentOptions,
  canNetns,
  hearsayMembers,
  mendedMs,
  Pool,
  runCli,
  statusOf,
  waitFor,
} from "../harness.ts";
import { Network } from "../network.ts";

const page = readFileSync(fileURLToPath(new URL("../../docs/start/does-hearsay-fit.md", import.meta.url)), "utf8");

const example = (name: string) => fileURLToPath(new URL(`../../examples/sidecar/${name}`, import.meta.url));

describe.skipIf(!canNetns)("the clients of a sidecar", () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-sidecar-"));
  let network: Network;
  let pool: Pool;
  let agent: Agent;
  let other: Agent;

  /** Runs the commands of the page, without the flags that the pool sets. */
  async function startAgent(options: AgentOptions): Promise<Agent> {
    const [, preparation, line] = /^(.*)\n\S+ hearsay agent (.*)$/m.exec(
      page.replaceAll("tags.json", `${folder}/tags.json`),
    )!;
    await promisify(execFile)("sh", ["-c", preparation!]);
    const flags = line!.split(" ").filter((word) => !word.startsWith("-retry-join"));
    return pool.hearsay({ ...options, join: other, flags });
  }

  beforeAll(async () => {
    vi.stubEnv("AGENT_TOKEN", (await runCli("hearsay", ["token", "http"])).trim());
    // In a namespace of their own, the examples can use the address that the page names.
    network = new Network(2);
    pool = new Pool("sidecar");
    const [here, there] = network.hosts;
    other = await pool.hearsay({
      host: there!,
      tags: { role: "web", port: "8081", up: "yes" },
      flags: ["-http-addr=127.0.0.1:7374"],
    });
    agent = await startAgent({ host: here! });
    await waitFor(async () => (await statusOf(other.name, agent)) === "alive");
  });
  afterAll(async () => {
    await pool?.[Symbol.asyncDispose]();
    await network?.[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  });

  test("Python: the list of web servers follows the pool", async () => {
    let output = "";
    const program = pool.run([...agent.host!.enter, "python3", example("web_servers.py")]);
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
    const tags = { role: "web", port: "8082", up: "yes" };
    const third = await pool.hearsay({ host: other.host!, port: 7950, join: other, tags });
    await lastLineIs(second, `${third.address}:8082`);
    const setUp = (value: string) =>
      runCli("hearsay", ["tags", `-rpc-addr=${third.rpc}`, `-set=up=${value}`], third.host);
    await setUp("no");
    await lastLineIs(second);

    await agent.kill();
    agent = await startAgent({ name: agent.name, host: agent.host! });
    await setUp("yes");
    await lastLineIs(second, `${third.address}:8082`);
    await third.leave();
    await lastLineIs(second);
  });

  test("Go: the owner of a key", async () => {
    const binary = join(folder, "owner");
    // Go first compiles its standard library, which costs less without optimisation, debug information and C.
    const env = { ...process.env, CGO_ENABLED: "0", GOGC: "400" };
    await promisify(execFile)("go", ["build", "-gcflags=all=-N -l -dwarf=false", "-o", binary, example("owner.go")], {
      env,
    });
    // The page's agent has no tag `up` yet, so it owns no key.
    for (let user = 0; user < 10; user++) {
      const [enter, ...args] = [...agent.host!.enter, binary, `user:${user}`];
      expect((await promisify(execFile)(enter!, args)).stdout).toBe(`${other.name} at ${other.address}:8081\n`);
    }
  });

  test("shell: another member lists the service while the service answers and its agent runs", async () => {
    const { name } = agent;
    const host = agent.host!;
    const header = `Authorization: Bearer ${process.env.AGENT_TOKEN}`;
    async function isListed() {
      const [enter, ...args] = [
        ...other.host!.enter,
        "curl",
        "-sSf",
        "-H",
        header,
        "http://127.0.0.1:7374/v1/alive?tag=up=yes",
      ];
      return (await promisify(execFile)(enter!, args)).stdout.includes(`"${name}"`);
    }
    const untilListed = () => waitFor(isListed);
    const untilUnlisted = () => waitFor(async () => !(await isListed()));
    const server = 'http.createServer((_, response) => response.end()).listen(8080, "127.0.0.1")';

    const startLoop = () => pool.run([...host.enter, "sh", example("check.sh")]);
    const startService = () => pool.run([...host.enter, process.execPath, "-e", server]);
    const [loop, service] = [startLoop(), startService()];
    await untilListed();

    service.kill("SIGSTOP");
    await untilUnlisted();
    service.kill("SIGCONT");
    await untilListed();

    await agent.kill();
    await untilUnlisted();
    agent = await startAgent({ name, host });
    await untilListed();

    // Without the loop, only the agent can keep the tag.
    loop.kill("SIGKILL");
    process.kill(agent.pid, "SIGHUP");
    await waitFor(() => agent.output.includes("configuration reloaded"));
    expect((await hearsayMembers(agent)).find((member) => member.name === name)!.tags.up).toBe("yes");
    await untilListed();
    startLoop();

    service.kill("SIGKILL");
    await untilUnlisted();
    startService();
    await untilListed();
  });
});
