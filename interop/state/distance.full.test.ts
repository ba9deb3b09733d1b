/**
 * Two sites with a round trip of 150 ms between them, on the kernel's TCP. `bench/distance.mjs` measures the times.
 * All keys arrive, and each member's status is correct.
 */
import { expect, test, vi } from "vitest";
import { RemoteMember } from "../../bench/distance/remote-member.mjs";
import { needs } from "../../tests/needs.ts";
import { watch } from "../children.ts";
import { canNetns, mendedMs } from "../harness.ts";
import { canLink, Network } from "../network.ts";

const KEYS = 100;
const VALUE_BYTES = 5000;
const needsLinks = needs("network namespaces, /dev/net/tun, vde-switch and vde-wirefilter", canNetns && canLink);

async function untilAllReport(members: RemoteMember[], command: "count" | "statuses", expected: unknown) {
  for (const member of members)
    await vi.waitFor(async () => expect(await member.call(command)).toEqual(expected), {
      timeout: mendedMs,
      interval: 200,
    });
}

test("distant members join, repair a partition, crash and leave, and no key is lost", needsLinks, async () => {
  await using network = new Network(4);
  const [near, far] = [network.hosts.slice(0, 2), network.hosts.slice(2)];
  await network.link(near, far, { roundTripMs: 150, bytesPerSecond: 12_500_000 });
  await using seed = new RemoteMember(near[0]!);
  await using neighbour = new RemoteMember(near[1]!);
  await using leaver = new RemoteMember(far[0]!);
  await using victim = new RemoteMember(far[1]!);
  const members = [seed, neighbour, leaver, victim];
  for (const { child } of members) watch(child);

  await seed.start();
  await seed.call("write", "join", KEYS, VALUE_BYTES);
  await Promise.all([neighbour, leaver, victim].map((member) => member.start(seed)));
  await untilAllReport(members, "count", KEYS);
  await untilAllReport(members, "statuses", ["alive", "alive", "alive", "alive"]);

  network.partition(near, far);
  await seed.call("write", "near", KEYS, VALUE_BYTES);
  await victim.call("write", "far", KEYS, VALUE_BYTES);
  await untilAllReport([seed], "statuses", ["alive", "alive", "failed", "failed"]);
  await untilAllReport(members, "count", 2 * KEYS);
  network.heal();
  await untilAllReport(members, "count", 3 * KEYS);
  await untilAllReport(members, "statuses", ["alive", "alive", "alive", "alive"]);

  await victim.kill();
  await untilAllReport([seed, neighbour, leaver], "statuses", ["alive", "alive", "alive", "failed"]);

  await leaver.call("write", "leave", KEYS, VALUE_BYTES);
  await leaver.call("leave", mendedMs);
  await leaver.kill();
  await untilAllReport([seed, neighbour], "count", 4 * KEYS);
  await untilAllReport([seed, neighbour], "statuses", ["alive", "alive", "left", "failed"]);
});
