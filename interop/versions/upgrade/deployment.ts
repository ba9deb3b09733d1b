/** The test's side of the members: starts, commands and replaces their processes, and collects the facts. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { build } from "rolldown";
import { root } from "../../../scripts/bootstrap.mjs";
import { mayEnd, Pool, runCli } from "../../harness.ts";
import type { Feature } from "./feature.ts";
import { type Fact, History, now, processOf } from "./history.ts";
import type { Command, Job, Output } from "./member.ts";
import { identityFile, NAMES, type Site, type Version } from "./versions.ts";

interface Running {
  readonly version: Version;
  readonly child: ChildProcess;
}

export class Deployment implements AsyncDisposable {
  /** The members' logs. */
  readonly log: string[] = [];
  readonly #pool = new Pool("upgrade");
  readonly #folder = mkdtempSync(join(tmpdir(), "hearsay-upgrade-"));
  readonly #program = join(this.#folder, "member.mjs");
  readonly #checkouts: Readonly<Record<Version, string>>;
  readonly #running = new Map<string, Running>();
  readonly #facts: Fact[] = [];
  readonly #clients: Disposable[] = [];
  #site!: Site;

  constructor(checkouts: Readonly<Record<Version, string>>) {
    this.#checkouts = checkouts;
  }

  /** Builds the members' program, and gives each member an address and an identity. */
  async prepare(): Promise<void> {
    const folder = this.#folder;
    // Node.js 20 does not run TypeScript.
    const input = join(root, "interop/versions/upgrade/member.ts");
    await build({ input, platform: "node", external: /^socket\.io/, output: { file: this.#program } });
    symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
    const addresses: Record<string, string> = {};
    const publicKeys: Record<string, string> = {};
    for (const name of NAMES) {
      mkdirSync(join(folder, name));
      addresses[name] = this.#pool.place(name).address;
      publicKeys[name] = (await runCli("hearsay", ["identity", "init", identityFile(folder, name)])).trim();
    }
    this.#site = { folder, addresses, publicKeys };
  }

  /** Resolves when the member's node and features are ready. */
  async start(name: string, version: Version): Promise<void> {
    const job: Job = { name, version, checkout: this.#checkouts[version], site: this.#site };
    const child = this.#pool.run([process.execPath, this.#program, JSON.stringify(job)]);
    this.#running.set(name, { version, child });
    createInterface(child.stderr!).on("line", (line) => this.log.push(`${processOf(job)}: ${line}`));
    createInterface(child.stdout!).on("line", (line) => {
      const output: Output = JSON.parse(line);
      if (output === "ok") child.emit("ok");
      else this.#facts.push(output);
    });
    await once(child, "ok");
  }

  /** Resolves when the member has done the command. */
  async tell(name: string, command: Command): Promise<void> {
    const { child } = this.#running.get(name)!;
    child.stdin!.write(`${command}\n`);
    await once(child, "ok");
  }

  async tellAll(command: Command): Promise<void> {
    await Promise.all(NAMES.map((name) => this.tell(name, command)));
  }

  /** Lets a member finish its calls and leave. Its process has to end by itself. */
  async stop(name: string): Promise<void> {
    await this.tell(name, "rest");
    await this.tell(name, "leave");
    const child = mayEnd(this.#running.get(name)!.child);
    child.stdin!.end();
    const [code] = await once(child, "close");
    if (code !== 0) throw new Error(`${name} ended with ${code}`);
  }

  /** Connects the clients of a feature. Each client's facts count for its server. */
  connect({ name: feature, connect }: Feature): void {
    const clients = connect?.(this.#site, (fact) =>
      this.#facts.push({ ...fact, feature, version: this.#running.get(fact.name)!.version, at: now() }),
    );
    if (clients) this.#clients.push(clients);
  }

  historyOf({ name }: Feature, since = 0): History {
    return new History(this.#facts.filter(({ feature, at }) => feature === name && at >= since));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const clients of this.#clients) clients[Symbol.dispose]();
    await this.#pool[Symbol.asyncDispose]();
    rmSync(this.#folder, { recursive: true });
  }
}
