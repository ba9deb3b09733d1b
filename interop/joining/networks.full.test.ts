/** The sample of the manual on the networks that people have: the pool forms, at the right addresses, and prints nothing. */
import { describe, it } from "vitest";
import { canNetns } from "../harness.ts";
import { type Changes, networks, Site } from "./sample-pool.ts";

interface Row extends Changes {
  readonly network: (site: Site) => void;
  /** The address that a host must advertise. `#` is its number. */
  readonly address: string;
  /** Default 2, and 1 worker on each. */
  readonly hosts?: number;
  readonly workers?: number;
  /** The other hosts start this long after the workers of `earlyHost` run. Default: all start together. */
  readonly laterMs?: number;
  readonly earlyHost?: number;
}

const publicSeeds = ["203.0.113.1", "203.0.113.2"];
const docker = { network: networks.publicBesideDocker, seeds: publicSeeds, address: "203.0.113.#" };
const overlay = { network: networks.overlay, address: "10.0.0.#" };

const rows: Record<string, Row> = {
  "a public address beside a Docker bridge": docker,
  "an overlay beside a gateway bridge that drops traffic between containers": { ...overlay, hosts: 3 },
  "IPv6 as the only common network": {
    network: networks.commonIPv6,
    bind: "[::]:7946-7961",
    seeds: ["fd00::1", "fd00::2"],
    address: "fd00::#",
  },
  "a private network beside a public one, with private seeds": {
    network: networks.privateBesidePublic,
    address: "10.0.0.#",
  },
  "a private network beside a public one, with public seeds": {
    network: networks.privateBesidePublic,
    seeds: publicSeeds,
    address: "10.0.0.#",
  },
  "workers beside a Docker bridge, which meet their siblings first": { ...docker, workers: 3, laterMs: 2000 },
  "workers on an overlay, which all start together": { ...overlay, workers: 3 },
  "a first member that dials no other host": { ...docker, seeds: ["203.0.113.1"], laterMs: 0 },
  "the same with enforced signed claims": {
    ...docker,
    seeds: ["203.0.113.1"],
    laterMs: 0,
    bind: "0.0.0.0:7946",
    options: { signedClaims: "enforce" },
  },
  "a loopback seed among others": { ...overlay, seeds: ["127.0.0.1", "10.0.0.1"] },
  "the only seed starts 20 s late": { ...overlay, seeds: ["10.0.0.1"], earlyHost: 1, laterMs: 20_000 },
};

describe.skipIf(!canNetns)("a pool forms", () => {
  it.concurrent.for(Object.entries(rows))("on %s", async ([, row], { expect }) => {
    const { hosts = 2, workers: perHost = 1, laterMs, earlyHost = 0 } = row;
    await using site = new Site(hosts);
    row.network(site);
    const byHost = site.network.hosts.map((_, host) => Array.from({ length: perHost }, () => site.add(host, row)));
    await Promise.all(site.workers.map((worker) => worker.loaded()));
    const early = laterMs === undefined ? [] : byHost[earlyHost]!;
    await Promise.all(early.map((worker) => worker.start()));
    await early[0]?.until(({ ageMs }) => ageMs >= laterMs!);
    await Promise.all(site.workers.filter((worker) => !early.includes(worker)).map((worker) => worker.start()));

    const others = site.workers.length - 1;
    for (const worker of site.workers) await worker.until(({ answered, health }) => answered >= others && health.ready);
    // Each warning is due within 30 s.
    await (early[0] ?? site.workers[0]!).until(({ ageMs }) => ageMs > 30_000);
    for (const [host, workers] of byHost.entries())
      for (const { report } of workers)
        expect(report).toMatchObject({
          address: row.address.replace("#", `${host + 1}`),
          health: { ready: true, reasons: [] },
          answered: others,
          warnings: [],
          events: [],
        });
  });
});
