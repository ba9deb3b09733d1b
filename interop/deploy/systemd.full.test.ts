/**
 * The unit `deploy/hearsay.service`: its command runs as systemd runs it, in a sandbox. The test takes the part of systemd: it
 * receives the messages of sd_notify, and sends the signal that stops the service.
 * The service also works with a full log disk and with a blocked log.
 */
import { type ChildProcess, execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Agent, canNetns, mayEnd, mendedMs, Pool, runCli, statusOf, waitFor } from "../harness.ts";
import { type Host, Network } from "../network.ts";
import { Sandbox } from "./sandbox.ts";

const hasSystemd = existsSync("/usr/bin/systemd-notify");
const unitText = readFileSync(fileURLToPath(new URL("../../deploy/hearsay.service", import.meta.url)), "utf8");
const unit = Object.fromEntries([...unitText.matchAll(/^(\w+)=(.*)$/gm)].map(([, key, value]) => [key!, value!]));

const key = Buffer.alloc(32, 1).toString("base64");
const env = Object.fromEntries([unit.Environment!.split("=")]);

/** Prints each datagram that arrives at a Unix socket, which Node.js cannot receive. */
const RECEIVER = `
  socket(S, AF_UNIX, SOCK_DGRAM, 0) and bind(S, sockaddr_un($ARGV[0])) or die $!;
  chmod 0777, $ARGV[0];
  $| = 1;
  print "listening\\n";
  print "$message\\n" while defined recv(S, $message, 4096, 0);`;

/** States of the service's standard output, and the shell commands that start it so. */
const outputs = [
  ["a log that is read", 'exec "$@"'],
  ["a full log disk", 'head -c 1M /dev/zero > /var/log/fill; exec "$@" >> /var/log/agent.log 2>&1'],
  [
    "a blocked log",
    'mkfifo /tmp/log; exec 3<> /tmp/log; dd if=/dev/zero of=/tmp/log bs=4k oflag=nonblock; exec "$@" > /tmp/log 2>&1',
  ],
] as const;

/** The service on one host. */
class Service implements Disposable {
  readonly #sandbox: Sandbox;
  readonly #pool: Pool;
  readonly #host: Host;
  /** The messages that systemd would receive. */
  notifications = "";
  output = "";

  constructor(pool: Pool, host: Host, name: string, config: object) {
    this.#pool = pool;
    this.#host = host;
    this.#sandbox = new Sandbox(host, name);
    this.#sandbox.write(
      `etc/${unit.ConfigurationDirectory}/agent.json`,
      JSON.stringify({ ...config, encrypt_key: key }),
    );
  }

  path(inside: string): string {
    return join(this.#sandbox.root, inside);
  }

  /** @param output a shell command that runs its arguments */
  async start(output: string): Promise<ChildProcess> {
    const socket = this.path("run/notify");
    const receiver = this.#pool.run([...this.#host.enter, "perl", "-MSocket", "-e", RECEIVER, socket]);
    receiver.stdout!.on("data", (text) => (this.notifications += text));
    await waitFor(() => this.notifications.includes("listening"));
    const command = ["sh", "-c", output, "sh", ...unit.ExecStart!.split(" ")];
    const child = this.#pool.run(this.#sandbox.line(command, { env: { ...env, NOTIFY_SOCKET: "/run/notify" } }));
    for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (text) => (this.output += text));
    return child;
  }

  /** Runs the lines `ExecReload` in order, as `systemctl reload` does. Rejects at the first line that fails. */
  async reload(main: ChildProcess, config: object): Promise<void> {
    this.#sandbox.write(
      `etc/${unit.ConfigurationDirectory}/agent.json`,
      JSON.stringify({ ...config, encrypt_key: key }),
    );
    for (const [, line] of unitText.matchAll(/^ExecReload=(.*)$/gm)) {
      const [command, ...args] = this.#sandbox.line(line!.replace("$MAINPID", `${main.pid}`).split(" "));
      await promisify(execFile)(command!, args);
    }
  }

  [Symbol.dispose](): void {
    this.#sandbox[Symbol.dispose]();
  }
}

describe.skipIf(!canNetns || !hasSystemd)("the systemd unit", () => {
  let network: Network;
  let pool: Pool;
  let peer: Agent;
  beforeAll(async () => {
    network = new Network(1 + outputs.length);
    pool = new Pool("systemd");
    peer = await pool.hearsay({ host: network.hosts[0]!, encrypt: key });
  });
  afterAll(async () => {
    await pool[Symbol.asyncDispose]();
    await network[Symbol.asyncDispose]();
  });

  test("has no settings that systemd refuses", async () => {
    using sandbox = new Sandbox(network.hosts[1]!, "service");
    sandbox.write("etc/systemd/system/hearsay.service", unitText);
    const [command, ...args] = sandbox.line(["systemd-analyze", "verify", "hearsay.service"]);
    expect(await promisify(execFile)(command!, args)).toEqual({ stdout: "", stderr: "" });
  });

  test.concurrent.each(outputs)("with %s: is ready, runs event handlers, and leaves", async (situation, output) => {
    const number = 1 + outputs.findIndex(([each]) => each === situation);
    const name = `service-${number}`;
    using service = new Service(pool, network.hosts[number]!, name, {
      start_join: [peer.gossip],
      event_handlers: ["user:show=env > /var/lib/hearsay/shown"],
    });
    const explain = () => `${service.output}\n${service.notifications}`;
    const child = await service.start(output);
    await waitFor(() => service.notifications.includes("READY=1"), mendedMs, explain);
    expect(await statusOf(name, peer)).toBe("alive");

    await runCli("hearsay", ["event", `-rpc-addr=${peer.rpc}`, "-coalesce=false", "show"], peer.host);
    const shown = service.path("var/lib/hearsay/shown");
    await waitFor(() => existsSync(shown) && readFileSync(shown, "utf8").includes("SERF_USER_EVENT=show"));
    expect(readFileSync(shown, "utf8")).not.toContain("NOTIFY_SOCKET");

    child.kill(unit.KillSignal as NodeJS.Signals);
    const [code] = await once(child, "exit");
    expect(code, explain()).toBe(0);
    await waitFor(async () => (await statusOf(name, peer)) === "left", mendedMs, explain);
    await waitFor(() => service.notifications.includes("STOPPING=1"), mendedMs, explain);
  });

  test("a reload fails if the agent would refuse the settings, and otherwise applies them", async () => {
    using service = new Service(pool, network.hosts[1]!, "reloading", {});
    const explain = () => service.output;
    const child = await service.start('exec "$@"');
    await waitFor(() => service.notifications.includes("READY=1"), mendedMs, explain);
    const refused = [{ tag: {} }, { log_level: "loud" }, { retry_join: ["a b"] }, { tags: { a: "x".repeat(600) } }];
    for (const config of refused) {
      const stderr = expect.stringContaining("/etc/hearsay/agent.json:1:");
      await expect(service.reload(child, config)).rejects.toMatchObject({ code: 1, stderr });
    }
    await service.reload(child, { tags: { role: "web" } });
    await waitFor(() => service.output.includes("configuration reloaded"), mendedMs, explain);
    expect(service.output).not.toContain("not reloaded");
    child.kill(unit.KillSignal as NodeJS.Signals);
    await once(child, "exit");
  });

  test("with wrong settings: ends with the exit code after which systemd does not restart it", async () => {
    using service = new Service(pool, network.hosts[1]!, "service", { node_nam: "service" });
    const child = await service.start('exec "$@"');
    const [code] = await once(mayEnd(child), "exit");
    expect(`${code}`).toBe(unit.RestartPreventExitStatus);
    expect(service.output).toContain("unknown key");
  });
});
