/** Zones of nodes in this thread and isolated: see `conformance.full.test.ts`. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { initIdentity, issueAdmission, issueRevocationText } from "@hearsay/features/identity/node/authority";
import type { HearsayNode, NodeOptions } from "hearsay/api";
import { afterEach, describe, expect, onTestFinished, test } from "vitest";
import { freePort, loopback } from "../../../../../tests/loopback.ts";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { at, eventsAt, Nodes, outcome, variants } from "../../../../node/src/testing/variants.ts";

/** Waits until each node, a bridge, knows the bridges of all. */
async function connected(all: readonly HearsayNode[]): Promise<void> {
  for (const node of all)
    while ((await node.zones()).bridges.length < all.length) await new Promise((resolve) => setTimeout(resolve, 10));
}

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  /** A zone of one node, which is a bridge from its start. */
  const startZones = async (names: readonly string[], options: { readonly keys?: readonly Uint8Array[] } = {}) => {
    const binds = await Promise.all(names.map(async () => `${loopback}:${await freePort()}`));
    return Promise.all(
      names.map((zone, i) =>
        nodes.start("web-1", { tags: { zone }, levels: { bind: binds[i]!, seeds: binds }, ...options }),
      ),
    );
  };

  here("zones find each other, also if the first starts alone and their members have equal names", async () => {
    const [eu, us] = (await startZones(["eu", "us"])) as [HearsayNode, HearsayNode];
    await connected([eu, us]);
    const seen = eventsAt(us);
    await eu.userEvent("deploy", "v2", { scope: "all" });
    await until(() => seen.length > 0);
    expect(seen).toEqual(["deploy v2"]);
    expect((await eu.zones()).bridges.map(({ zone, name }) => `${name} ${zone}`)).toEqual(["web-1 eu", "web-1 us"]);
    expect([eu, us].map((node) => node.members().length)).toEqual([1, 1]);
    expect(await outcome(() => eu.setTags({ zone: "us" }))).toBe("BAD_OPTION");
  });

  here("a ticket for name.zone admits a member in all zones, and a revocation reaches them", async () => {
    const folder = mkdtempSync(join(tmpdir(), "hearsay-levels-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const authority = join(folder, "authority.json");
    const authorityKey = await initIdentity(authority);
    const binds = await Promise.all([0, 1, 2].map(async () => `${loopback}:${await freePort()}`));
    const admitted = async (zone: string, name: string, granted = `${name}.${zone}`): Promise<NodeOptions> => {
      const identityFile = join(folder, `${zone}-${name}.json`);
      const key = await initIdentity(identityFile);
      const admissionTicket = await issueAdmission(authority, granted, key, Date.now() + 3_600_000);
      return { tags: { zone }, signedClaims: "enforce", identityFile, authorityKey, admissionTicket };
    };
    const levels = (i: number) => ({ levels: { bind: binds[i]!, seeds: binds, bridges: 0 } });
    const eu = await nodes.start("a", { ...(await admitted("eu", "a")), ...levels(0) });
    const us = await nodes.start("a", { ...(await admitted("us", "a")), ...levels(1) });
    const other = { ...(await admitted("us", "b")), levels: { seeds: binds, bind: `${loopback}:0`, bridges: 0 } };
    const b = await nodes.start("b", { ...other, seeds: [at(us)] });
    await connected([eu, us]);
    await until(() => us.alive().length === 1);

    await eu.identity.revoke(await issueRevocationText(authority, (await b.identity.show()).publicKey));
    await until(() => us.member("b")?.status === "left");

    const lines: string[] = [];
    const log = (_: object, message: string) => void lines.push(message);
    const logger = { trace: log, debug: log, info: log, warn: log, error: log };
    await nodes.start("a", { ...(await admitted("lab", "a", "a")), ...levels(2), logger });
    await until(() =>
      lines.some((line) => line.includes("cannot be a bridge: admissionTicket has expired or is not valid")),
    );
  });

  here("bridges follow a change of the keys", async () => {
    const [old, next] = [Buffer.alloc(16, 1), Buffer.alloc(16, 2)];
    const zones = await startZones(["eu", "us"], { keys: [old] });
    for (const operation of ["install", "use"] as const)
      for (const zone of zones) expect(await zone.keys[operation](next)).toMatchObject({ ok: true });
    for (const zone of zones) expect(await zone.keys.remove(old)).toMatchObject({ ok: true });
    const seen = eventsAt(zones[1]!);
    await connected(zones);
    // The same for all zones at once. A new bridge refuses for some seconds, because it may not know all zones.
    const all = { scope: "all" } as const;
    const [node] = zones as [HearsayNode];
    while ((await outcome(() => node.keys.install(old, all))) === "ZONES_NOT_READY")
      await new Promise((resolve) => setTimeout(resolve, 100));
    expect(await node.keys.use(old, all)).toMatchObject({ ok: true, nodes: 2 });
    expect(await node.keys.remove(next, all)).toMatchObject({ ok: true, zones: [{ zone: "eu" }, { zone: "us" }] });
    expect((await zones[1]!.keys.list()).keys).toEqual({ [old.toString("base64")]: 1 });
    await zones[0]!.userEvent("after", undefined, { scope: "all" });
    await until(() => seen.length > 0);
  });

  here("a node whose port is taken is no bridge, and works on in its zone", async () => {
    const taken = createSocket("udp4").bind(0, loopback);
    await once(taken, "listening");
    const bind = `${loopback}:${taken.address().port}`;
    const lines: string[] = [];
    const log = (_: object, message: string) => void lines.push(message);
    const logger = { trace: log, debug: log, info: log, warn: log, error: log };
    const a = await nodes.start("a", { tags: { zone: "eu" }, levels: { bind, seeds: [bind] }, logger });
    await until(() => lines.some((line) => line.includes("cannot be a bridge: levels.bind: ")));
    const b = await nodes.start("b", { tags: { zone: "eu" }, levels: { bind: `${loopback}:0` }, seeds: [at(a)] });
    await until(() => a.alive().length === 1 && b.alive().length === 1);
    expect((await a.zones()).isBridge).toBe(false);
    taken.close();
    await nodes.start("c", { tags: { zone: "us" }, seeds: [at(a)] });
    await until(() => lines.some((line) => line.includes("c from zone us has joined the pool of zone eu")));
  });

  here("a member of another zone is refused, although the two zones use the same name", async () => {
    const start = (zone: string) => nodes.start("web", { tags: { zone }, levels: { bind: `${loopback}:0` } });
    const [eu, us] = [await start("eu"), await start("us")];
    const refused = new Promise<{ reason: string }>((resolve) => us.once("merge-refused", resolve));
    await eu.join([at(us)]).catch(() => {});
    expect((await refused).reason).toContain('"web" of zone eu cannot be in the pool of zone us');
  });
});
