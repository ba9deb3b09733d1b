/** Processes that run the explicit options of docs/production/cluster-and-pm2.md on the hosts of a `Network`, and report what a user would see. */
import { type ChildProcess, execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import type { Health } from "hearsay";
import { launch, mendedMs, waitFor } from "../harness.ts";
import { type Host, Network } from "../network.ts";

const library = new URL("../../dist/index.js", import.meta.url).href;
const page = readFileSync(new URL("../../docs/production/cluster-and-pm2.md", import.meta.url), "utf8");
const sample = /```js\n(const node.*?)```/s.exec(page)![1]!;

export const key = Buffer.alloc(32, 1).toString("base64");

/** The values of the sample that a user has to change. */
export interface Changes {
  readonly seeds?: readonly string[];
  readonly bind?: string;
  /** The key in the environment. `null`: the sample with `insecure` in place of its key. */
  readonly key?: string | null;
  /** Further options. */
  readonly options?: object;
}

function changed({ seeds, bind, key, options = {} }: Changes): string {
  const edits: [RegExp, string | undefined][] = [
    [/seeds: \[.*?\]/, seeds && `seeds: ${JSON.stringify(seeds)}`],
    [/bind: ".*?"/, bind && `bind: "${bind}"`],
    [/keys: \[.*?\],/, key === null ? "insecure: true," : undefined],
    [/createNode\(\{/, `createNode({ ...${JSON.stringify(options)},`],
  ];
  return edits.reduce((text, [pattern, replacement]) => {
    if (!pattern.test(text)) throw new Error(`the sample has no ${pattern}`);
    return replacement === undefined ? text : text.replace(pattern, replacement);
  }, sample);
}

const programOf = (changes: Changes) => `
  import { once } from "node:events";
  import { createNode } from ${JSON.stringify(library)};
  const warnings = [], events = [], answered = new Set();
  process.on("warning", ({ code, message }) => warnings.push({ code, message }));
  console.log("null");
  await once(process.stdin, "data");
  const startedAt = performance.now();
  ${changed(changes)}
  for (const type of ["member-failed", "conflict"]) node.on(type, ({ name }) => events.push(type + ": " + node.why(name)?.summary));
  node.handle("echo", () => node.name);
  setInterval(() => {
    for (const { name } of node.alive())
      if (!answered.has(name)) node.request(name, "echo").then((from) => answered.add(from), () => {});
    const { address } = node, ageMs = performance.now() - startedAt;
    console.log(JSON.stringify({ address, ageMs, health: node.health(), answered: answered.size, warnings, events }));
  }, 500);`;

export interface Report {
  readonly address: string;
  /** Time since the call of `createNode`. */
  readonly ageMs: number;
  readonly health: Health;
  /** Number of members that have answered a request. */
  readonly answered: number;
  readonly warnings: readonly { readonly code: string; readonly message: string }[];
  /** Failures and conflicts. */
  readonly events: readonly string[];
}

export class Worker {
  readonly host: Host;
  /** The latest report. Undefined until the library is loaded, then null until the node runs. */
  report: Report | null | undefined;
  readonly child: ChildProcess;
  #errors = "";

  constructor(host: Host, changes: Changes) {
    this.host = host;
    // The default name of a node has the name of its host.
    const named = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', `web-${host.address.split(".")[3]}`];
    const node = [process.execPath, "--input-type=module", "-e", programOf(changes)];
    this.child = launch([...host.enter, ...named, "env", `HEARSAY_ENCRYPT_KEY=${changes.key ?? key}`, ...node]);
    this.child.stderr!.on("data", (text) => (this.#errors += text));
    createInterface(this.child.stdout!).on("line", (line) => (this.report = JSON.parse(line)));
  }

  /** Calls `createNode`, and resolves when the node runs. */
  async start(): Promise<void> {
    await this.loaded();
    this.child.stdin!.write("start\n");
    await this.until(() => true);
  }

  async loaded(): Promise<void> {
    await waitFor(() => this.report !== undefined, mendedMs, this.#explain);
  }

  async until(test: (report: Report) => boolean): Promise<Report> {
    await waitFor(() => (this.report ? test(this.report) : false), 90_000, this.#explain);
    return this.report!;
  }

  readonly #explain = () => `${this.host.address}: ${JSON.stringify(this.report)}\n${this.#errors}`;
}

/** Hosts without a route out of their namespaces. Their first interface, `eth0`, has no address at first. */
export class Site implements AsyncDisposable {
  readonly network: Network;
  readonly workers: Worker[] = [];

  constructor(hosts: number) {
    this.network = new Network(hosts);
    for (const host of this.network.hosts) this.network.readdress(host);
  }

  /** Runs `ip` on each host. `#` stands for the number of the host, from 1. */
  ip(...lines: readonly string[]): void {
    for (const [i, host] of this.network.hosts.entries())
      for (const line of lines) ip(host, line.replaceAll("#", `${i + 1}`));
  }

  /** Connects the interface `eth1` of each host to a second bridge. @param isIsolating it drops the traffic between the hosts */
  addBridge(isIsolating: boolean): void {
    const { hub, hosts } = this.network;
    ip(hub, "link add second up type bridge");
    for (const [i, host] of hosts.entries()) {
      ip(hub, `link add port${i} up master second type veth peer name eth1 netns ${host.namespace}`);
      if (isIsolating) ip(hub, `link set port${i} type bridge_slave isolated on`);
    }
    this.ip("link set eth1 up");
  }

  /** Drops the incoming packets that match, until `network.heal`. */
  block(host: number, match: string): void {
    const [program, ...args] = this.network.hosts[host]!.enter;
    execFileSync(program!, [...args, "nft", `add rule inet cut input iifname != lo ${match} drop`]);
  }

  add(host: number, changes: Changes = {}): Worker {
    const worker = new Worker(this.network.hosts[host]!, changes);
    this.workers.push(worker);
    return worker;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { child } of this.workers) child.kill("SIGKILL");
    await this.network[Symbol.asyncDispose]();
  }
}

function ip({ namespace }: Host, line: string): void {
  execFileSync("ip", ["-n", namespace, ...line.split(" ")]);
}

/** The networks that people have. Each gives the hosts of a site their addresses. */
export const networks = {
  plain: (site: Site) => site.ip("addr add 10.0.0.#/24 dev eth0"),
  public: (site: Site) => site.ip("addr add 203.0.113.#/24 dev eth0", "route add default via 203.0.113.254"),
  publicBesideDocker(site: Site) {
    networks.public(site);
    site.ip("link add docker0 up type veth peer name container", "link set container up");
    site.ip("addr add 172.17.0.1/16 dev docker0");
  },
  overlay(site: Site) {
    networks.plain(site);
    site.addBridge(true);
    site.ip("addr add 172.18.0.1#/16 dev eth1", "route add default via 172.18.0.1");
  },
  commonIPv6(site: Site) {
    site.addBridge(true);
    site.ip(
      "addr add fd00::#/64 dev eth0 nodad",
      "addr add 172.19.#.2/29 dev eth1",
      "route add default via 172.19.#.1",
    );
  },
  privateBesidePublic(site: Site) {
    networks.public(site);
    site.addBridge(false);
    site.ip("addr add 10.0.0.#/24 dev eth1");
  },
};
