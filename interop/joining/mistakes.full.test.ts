/** Mistakes in the set-up of a program without a logger: each gives one process warning of its own, and the right health. */
import { describe, it } from "vitest";
import { canNetns } from "../harness.ts";
import { type Changes, networks, type Report, Site } from "./sample-pool.ts";

interface Row {
  /** The node with the mistake runs on the second host. Without `first`, the first host runs the plain sample as the only seed. */
  readonly node?: Changes;
  readonly first?: Changes;
  readonly network?: (site: Site) => void;
  /** The packets that the firewall of the second host drops. */
  readonly blocked?: string;
  /** Number of workers that the second host starts before that node. Default 0. */
  readonly siblings?: number;
  readonly warning: readonly [code: string, message: RegExp];
  /** The reasons of `health()` with their severity. */
  readonly health: readonly string[];
  /** The reasons that remain when the firewall has opened. Default: none. */
  readonly healed?: readonly string[];
}

const otherKey = Buffer.alloc(32, 2).toString("base64");
const joining = ["joining not-ready"];
const seeds = ["10.0.0.1"];

const rows: Record<string, Row> = {
  "no process listens at the seed": {
    node: { seeds: ["10.0.0.1:8000"] },
    warning: ["HEARSAY_NO_SEED", /10\.0\.0\.1:8000 .*connection refused.*check the seed address/],
    health: joining,
  },
  "two workers have no seeds, in a worker thread": {
    node: { seeds: [], options: { isolate: true } },
    siblings: 1,
    warning: ["HEARSAY_SEEDS_MISSING", /another process is using port 7946 in its port range.*set seeds/],
    health: [],
  },
  "the seeds drop all packets": {
    node: { seeds: ["10.0.0.1", "10.0.0.7", "10.0.0.8", "10.0.0.9"] },
    blocked: "ip saddr 10.0.0.1",
    warning: ["HEARSAY_NO_SEED", /10\.0\.0\.\d:7946 .*open its port/],
    health: joining,
    // The three seeds without a host outnumber the hosts of the pool.
    healed: ["seeds-unreached warning"],
  },
  "the name of the seed does not resolve": {
    node: { seeds: ["web.invalid"] },
    warning: ["HEARSAY_NO_SEED", /web\.invalid.*DNS record/],
    health: joining,
  },
  "the seed has another key": {
    node: { key: otherKey },
    warning: [
      "HEARSAY_SEED_MISMATCH",
      /a key that this node does not have.*; configure all members with the same keys$/,
    ],
    health: joining,
  },
  "the other host has another key, and the workers have met each other": {
    node: { key: otherKey, seeds: ["10.0.0.1", "10.0.0.2"] },
    siblings: 1,
    warning: ["HEARSAY_SEED_MISMATCH", /10\.0\.0\.1:7946 .*the same keys/],
    health: ["seeds-unreached warning"],
  },
  "only the seed has a key": {
    node: { key: null },
    warning: ["HEARSAY_SEED_MISMATCH", /encryption is enabled on the seed but not on this node/],
    health: joining,
  },
  "only this node has a key, in a worker thread": {
    first: { key: null },
    node: { options: { isolate: true } },
    warning: ["HEARSAY_SEED_MISMATCH", /encryption is enabled on this node but not on the seed/],
    health: joining,
  },
  "the seed has another label": {
    node: { options: { label: "staging" } },
    warning: ["HEARSAY_SEED_MISMATCH", /the same label.*exclude the gossip port from sidecars/],
    health: joining,
  },
  "the advertised address is unreachable": {
    node: { options: { advertise: "10.0.0.99" } },
    warning: [
      "HEARSAY_UNREACHABLE",
      /web-1:7946 cannot reach .* 10\.0\.0\.99:7946 over either UDP or TCP; set the advertise option/,
    ],
    health: ["unreachable not-ready"],
  },
  "both members advertise unreachable addresses": {
    first: { options: { advertise: "10.0.0.98" } },
    node: { options: { advertise: "10.0.0.99" } },
    warning: ["HEARSAY_UNREACHABLE", /10\.0\.0\.99:7946 over either UDP or TCP/],
    health: ["not-synced warning", "unreachable not-ready", "isolated warning"],
  },
  "UDP is blocked": {
    blocked: "udp dport 7946",
    warning: ["HEARSAY_PORT_BLOCKED", /over UDP; open UDP port 7946/],
    health: ["udp-unreachable warning"],
  },
  "TCP is blocked, in a worker thread": {
    node: { options: { isolate: true } },
    blocked: "tcp dport 7946",
    warning: ["HEARSAY_PORT_BLOCKED", /over TCP; open TCP port 7946/],
    health: ["tcp-unreachable warning"],
  },
  "the firewall opens only the first port of the range": {
    siblings: 1,
    blocked: "ct state new th dport 7947-7961",
    warning: ["HEARSAY_PORT_BLOCKED", /over TCP; open TCP port 7947/],
    health: ["tcp-unreachable warning"],
  },
  "the node has a public address and no key": {
    network: networks.publicBesideDocker,
    first: { key: null, seeds: [] },
    node: { key: null, seeds: ["203.0.113.1"] },
    warning: ["HEARSAY_NO_KEY", /public address 203\.0\.113\.2:7946 without an encryption key.*hearsay keygen/],
    health: [],
  },
};

const reasonsOf = ({ health }: Report) => health.reasons.map(({ code, severity }) => `${code} ${severity}`);

describe.skipIf(!canNetns)("a mistake speaks", () => {
  it.concurrent.for(Object.entries(rows))("if %s", async ([, row], { expect }) => {
    await using site = new Site(2);
    (row.network ?? networks.plain)(site);
    if (row.blocked) site.block(1, row.blocked);
    site.add(0, { seeds, ...row.first });
    for (let i = 0; i <= (row.siblings ?? 0); i++) site.add(1, { seeds, ...row.node });
    for (const worker of site.workers) await worker.start();
    const node = site.workers.at(-1)!;

    // A second warning would be due within 30 s.
    const { warnings } = await node.until((report) => report.ageMs > 30_000 && report.warnings.length > 0);
    expect(warnings).toEqual([{ code: row.warning[0], message: expect.stringMatching(row.warning[1]) }]);
    await node.until((report) => `${reasonsOf(report)}` === `${row.health}`);
    if (!row.blocked) return;

    site.network.heal();
    const healed = await node.until((report) => `${reasonsOf(report)}` === `${row.healed ?? []}`);
    expect(healed.warnings).toEqual(warnings);
  });
});
