/**
 * A private network for a pool: a network namespace with a bridge, and for each host a namespace that is connected to it. Links
 * can be cut in one or both directions and restored. Packets on a cut link disappear without an error, as in a real network.
 * `link` puts a wide-area link with delay, loss and a queue between groups of hosts.
 * Needs root, `ip` and `nft` (see `canNetns` in harness.ts). The networks of the machine are not changed.
 *
 *        hub (10.77.0.254, bridge)
 *       /    |    \
 *    10.77.0.1  .2  .3 …
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

/** A network namespace in which programs can run. */
export interface Host {
  readonly address: string;
  readonly namespace: string;
  /** Prefix of a command line that runs it in this namespace. */
  readonly enter: readonly string[];
}

export interface LinkSettings {
  /** Each direction takes half of it, in whole ms. */
  readonly roundTripMs: number;
  /** The round trip varies by up to this time, up and down. Default: 0. */
  readonly jitterMs?: number;
  /** Whether jitter may reorder packets. Otherwise a busy link stays near its longest round trip. Default: no. */
  readonly reorders?: boolean;
  /** Share of lost packets in each direction, including TCP segments: 0 … 1. Default: 0. */
  readonly loss?: number;
  /** Bandwidth of each direction, or from the first group and from the second. Default: no limit. */
  readonly bytesPerSecond?: number | readonly [number, number];
  /** A packet that would wait longer for the bandwidth is dropped. Default: 100. */
  readonly queueMs?: number;
}

/** Whether the programs and the device that `Network.link` needs are present. */
export const canLink = ["/usr/bin/vde_switch", "/usr/bin/wirefilter", "/dev/net/tun"].every(existsSync);

export class Network implements AsyncDisposable {
  readonly hosts: Host[] = [];
  /** Reaches all hosts, even if links are cut. Command line tools run here. */
  readonly hub: Host;
  readonly #prefix: string;
  /** The processes that carry the packets of `link`. */
  readonly #carriers: ChildProcess[] = [];
  #taps = 0;

  constructor(count: number) {
    sweep();
    this.#prefix = `hearsay-${process.pid}-${created++}`;
    this.hub = host(`${this.#prefix}-hub`, "10.77.0.254");
    namespaces.add(this.hub.namespace);
    ip("netns", "add", this.hub.namespace);
    in_(this.hub, "link", "add", "bridge", "type", "bridge");
    in_(this.hub, "addr", "add", `${this.hub.address}/24`, "dev", "bridge");
    in_(this.hub, "link", "set", "lo", "up");
    in_(this.hub, "link", "set", "bridge", "up");
    for (let i = 1; i <= count; i++) this.#add(i);
  }

  /**
   * Sends all IPv4 packets between the two groups over one shared link. Other pairs of hosts are unaffected, and `cut`, `partition`
   * and `heal` work as before. `unplug` and `readdress` remove a host from its links.
   */
  async link(one: readonly Host[], other: readonly Host[], settings: LinkSettings): Promise<void> {
    if (this.#taps === 0) this.#makeRouter();
    const { bytesPerSecond: rate, queueMs = 100 } = settings;
    const [forth, back] = typeof rate === "object" ? rate : [rate, rate];
    await this.#connectTaps(
      this.#addTap(one, other, forth, queueMs),
      this.#addTap(other, one, back, queueMs),
      settings,
    );
  }

  /** Drops all packets from `from` to `to`. The other direction still works. */
  cut(from: Host, to: Host): void {
    nft(to, `add rule inet cut input ip saddr ${from.address} drop`);
  }

  /** Drops all packets between the two groups, in both directions. */
  partition(one: readonly Host[], other: readonly Host[]): void {
    for (const a of one) {
      for (const b of other) {
        this.cut(a, b);
        this.cut(b, a);
      }
    }
  }

  /** Every host drops all incoming UDP packets, until `heal`. */
  blockUdp(): void {
    for (const each of this.hosts) nft(each, "add rule inet cut input meta l4proto udp drop");
  }

  /** Every host drops one in `packets` incoming packets at random. 1: all of them. */
  loseOneIn(packets: number): void {
    for (const each of this.hosts) nft(each, `add rule inet cut input numgen random mod ${packets} 0 drop`);
  }

  /** Limits the bandwidth of a host's link in each direction. A packet that would wait over a second is dropped. Undefined: no limit. */
  setBandwidth(of: Host, bytesPerSecond: number | undefined): void {
    const queue = bytesPerSecond ? `tbf rate ${bytesPerSecond}bps burst 4k latency 1s` : "noqueue";
    setQueue(of, "eth0", queue);
    setQueue(this.hub, `cable${this.hosts.indexOf(of) + 1}`, queue);
  }

  /** A host answers each segment of an open TCP connection with a reset, until `heal`. */
  resetConnections(of: Host): void {
    nft(of, "add rule inet cut input tcp flags & (syn | rst) == 0 reject with tcp reset");
  }

  /** The present TCP connections of a host go silent for good, as behind a firewall that forgets them. New ones work. */
  forgetConnections(of: Host): void {
    const list = execFileSync(of.enter[0]!, [...of.enter.slice(1), "ss", "-tnH", "state", "established"], {
      encoding: "utf8",
    });
    const drop = (from: string, fromPort: string, to: string, toPort: string) => {
      const receiver = this.hosts.find(({ address }) => address === to);
      if (!receiver) return;
      nft(receiver, "add chain inet cut forgotten { type filter hook input priority 0; }");
      nft(receiver, `add rule inet cut forgotten ip saddr ${from} tcp sport ${fromPort} tcp dport ${toPort} drop`);
    };
    for (const [, near, nearPort, far, farPort] of list.matchAll(/([\d.]+):(\d+)\s+([\d.]+):(\d+)/g)) {
      drop(near!, nearPort!, far!, farPort!);
      drop(far!, farPort!, near!, nearPort!);
    }
  }

  /** Removes the address and the link of every host, which leaves only its loopback. */
  unplug(): void {
    for (const each of this.hosts) {
      this.readdress(each);
      in_(each, "link", "set", "eth0", "down");
    }
  }

  /** Undoes `unplug`. */
  plugIn(): void {
    for (const each of this.hosts) {
      in_(each, "link", "set", "eth0", "up");
      this.readdress(each, each.address);
    }
  }

  /** Replaces all addresses of a host, as DHCP can do. They must be in 10.77.0.0/24. */
  readdress(of: Host, ...addresses: readonly string[]): void {
    in_(of, "addr", "flush", "dev", "eth0", "scope", "global");
    for (const address of addresses) in_(of, "addr", "add", `${address}/24`, "dev", "eth0");
    if (addresses.length > 0) in_(of, "route", "replace", "default", "via", this.hub.address);
  }

  /** Gives the hub and every host the address that `ipv6Of` returns, in addition to the present ones. */
  addIPv6(): void {
    in_(this.hub, "addr", "add", `${ipv6Of(this.hub)}/64`, "dev", "bridge", "nodad");
    for (const each of this.hosts) {
      in_(each, "addr", "add", `${ipv6Of(each)}/64`, "dev", "eth0", "nodad");
      in_(each, "-6", "route", "add", "default", "via", ipv6Of(this.hub));
    }
  }

  /** Restores all links that were cut or lose packets. */
  heal(): void {
    for (const each of this.hosts) nft(each, "flush chain inet cut input");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#carriers.map((child) => child.kill("SIGKILL") && once(child, "exit")));
    for (const { namespace } of [...this.hosts, this.hub]) remove(namespace);
  }

  #add(number: number): void {
    const added = host(`${this.#prefix}-${number}`, `10.77.0.${number}`);
    namespaces.add(added.namespace);
    ip("netns", "add", added.namespace);
    in_(this.hub, "link", "add", `cable${number}`, "type", "veth", "peer", "name", "eth0", "netns", added.namespace);
    in_(this.hub, "link", "set", `cable${number}`, "master", "bridge", "up");
    in_(added, "addr", "add", `${added.address}/24`, "dev", "eth0");
    in_(added, "link", "set", "lo", "up");
    in_(added, "link", "set", "eth0", "up");
    // A serf agent that is bound to 0.0.0.0 advertises the private address of the interface with the default route.
    in_(added, "route", "add", "default", "via", this.hub.address);
    nft(added, "add table inet cut");
    nft(added, "add chain inet cut input { type filter hook input priority 0; }");
    this.hosts.push(added);
  }

  #makeRouter(): void {
    const settings = {
      "ipv4/ip_forward": 1,
      "ipv4/conf/all/rp_filter": 0,
      "ipv4/conf/default/rp_filter": 0,
      "ipv4/conf/bridge/rp_filter": 0,
      // Packets reach wirefilter through a datagram socket, whose default queue drops bursts.
      "unix/max_dgram_qlen": 10_000,
    };
    for (const [name, value] of Object.entries(settings))
      execFileSync("env", [...this.hub.enter, "tee", `/proc/sys/net/${name}`], { input: `${value}` });
    // Like a cloud's network, the router is silent about a lost host.
    nft(this.hub, "add table inet router");
    nft(this.hub, "add chain inet router output { type filter hook output priority 0; }");
    nft(this.hub, "add rule inet router output icmp type destination-unreachable icmp code host-unreachable drop");
  }

  /** Routes one direction of a link into a new TAP device of the hub, and returns the device's name. */
  #addTap(
    senders: readonly Host[],
    receivers: readonly Host[],
    bytesPerSecond: number | undefined,
    queueMs: number,
  ): string {
    const table = 1000 + this.#taps++;
    const tap = `tap${table}`;
    batch(this.hub, [
      `tuntap add ${tap} mode tap`,
      // Both ends have the same MAC address and need no ARP, so a loss never becomes "no route to host".
      `link set ${tap} address 02:00:00:00:00:02 arp off txqueuelen 10000 up`,
      `route add default dev ${tap} table ${table}`,
      ...senders.flatMap((from) =>
        receivers.map((to) => `rule add from ${from.address} to ${to.address} iif bridge table ${table}`),
      ),
    ]);
    // CUBIC is the default of most systems. Naming it makes transfers independent of the machine's setting.
    const routes = receivers.map(({ address }) => `route replace ${address} via ${this.hub.address} congctl cubic`);
    for (const sender of senders) batch(sender, routes);
    if (bytesPerSecond) {
      const burstBytes = Math.max(1600, Math.round(bytesPerSecond / 1000));
      setQueue(this.hub, tap, `tbf rate ${bytesPerSecond}bps burst ${burstBytes} latency ${queueMs}ms`);
    }
    return tap;
  }

  /** VDE's wirefilter delays and drops the packets, because not every kernel has netem. It opens one device, and a switch the other. */
  async #connectTaps(left: string, right: string, settings: LinkSettings): Promise<void> {
    const { roundTripMs, jitterMs = 0, loss = 0, reorders } = settings;
    const sockets = join(folderOf(this.hub.namespace), left);
    const isOpen = (tap: string) =>
      execFileSync("ip", ["-n", this.hub.namespace, "link", "show", tap]).includes("LOWER_UP");
    mkdirSync(sockets, { recursive: true });
    await this.#startCarrier(
      ["vde_switch", "--hub", "--tap", left, "--sock", sockets],
      () => existsSync(join(sockets, "ctl")) && isOpen(left),
    );
    const faults = [
      `--delay=${roundTripMs / 2}+${jitterMs / 2}`,
      `--loss=${100 * loss}`,
      ...(reorders ? ["--nofifo"] : []),
    ];
    await this.#startCarrier(["wirefilter", "-v", `${sockets}:tap://${right}`, ...faults], () => isOpen(right));
  }

  /** A carrier ends with this process. It has the highest priority, so that a busy machine adds little delay. */
  async #startCarrier(line: readonly string[], isReady: () => boolean): Promise<void> {
    const args = ["--pdeathsig", "KILL", "nice", "-n", "-20", ...this.hub.enter, ...line];
    // Both programs exit at the end of their input.
    const child = spawn("setpriv", args, { stdio: ["pipe", "ignore", "pipe"] });
    this.#carriers.push(child);
    let errors = "";
    child.stderr.on("data", (text) => (errors += text));
    for (let tries = 0; !isReady(); tries++) {
      if (child.exitCode !== null || tries === 3000) throw new Error(`${line[0]} did not start: ${errors}`);
      await sleep(20);
    }
  }
}

/** The IPv6 address of a host after `addIPv6`. */
export function ipv6Of({ address }: Host): string {
  return address.replace("10.77.0.", "fd77::");
}

let created = 0;
const namespaces = new Set<string>();
process.on("exit", () => {
  for (const name of namespaces) remove(name);
});

function host(namespace: string, address: string): Host {
  return { namespace, address, enter: ["nsenter", `--net=/run/netns/${namespace}`, "--"] };
}

/** The folder for the Unix sockets of a namespace. Their paths have to be short. */
function folderOf(namespace: string): string {
  return join("/tmp", namespace);
}

function remove(namespace: string): void {
  spawnSync("ip", ["netns", "del", namespace]);
  rmSync(folderOf(namespace), { recursive: true, force: true });
  namespaces.delete(namespace);
}

/** Removes the namespaces of earlier runs that were killed. */
function sweep(): void {
  const list = execFileSync("ip", ["netns", "list"], { encoding: "utf8" });
  for (const [name, pid] of list.matchAll(/^hearsay-(\d+)-\S+/gm)) {
    if (!namespaces.has(name) && !alive(Number(pid))) remove(name);
  }
}

function alive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

function ip(...args: string[]): void {
  execFileSync("ip", args, { stdio: ["ignore", "ignore", "inherit"] });
}

function in_(place: Host, ...args: string[]): void {
  ip("-n", place.namespace, ...args);
}

function batch({ namespace }: Host, commands: readonly string[]): void {
  execFileSync("ip", ["-n", namespace, "-batch", "-"], { input: commands.join("\n") });
}

function setQueue({ namespace }: Host, device: string, queue: string): void {
  execFileSync("tc", `-n ${namespace} qdisc replace dev ${device} root ${queue}`.split(" "));
}

function nft(place: Host, command: string): void {
  const [program, ...rest] = [...place.enter, "nft", ...command.split(" ")];
  execFileSync(program!, rest, { stdio: ["ignore", "ignore", "inherit"] });
}
