/**
 * The histories of busy pools, as they are recorded in `histories/`. One seed gives one history, so any difference means that the
 * protocol behaves differently. If that is intended, `npm test -- machines/history -u` writes the new one.
 */

import type { ExtendedPoolOptions } from "@hearsay/sim/pools/extended-pool";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import { expect, it } from "vitest";
import { inspect } from "../../packages/features/src/state/protocol/testing/internals.ts";
import { identities } from "../identities.ts";
import { fixedSeeds } from "../seeds.ts";
import { BusyPool } from "./busy-pool.ts";

fixedSeeds();

/** The type of an event, and its subject. */
function summary(event: ExtendedEvent): string {
  const { type, member, name, from, reason, lTime, id, error } = event as { readonly type: string } & Record<
    string,
    unknown
  >;
  const subject = (member as { readonly name: string } | undefined)?.name ?? name;
  return [type, subject, from, reason, lTime ?? id, error].filter((part) => typeof part !== "object" && part).join(" ");
}

/** Nearly all settings differ from their defaults, and some from node to node. */
const unusual: Partial<ExtendedPoolOptions> = {
  config: {
    probeIntervalMs: 800,
    probeTimeoutMs: 300,
    indirectChecks: 2,
    retransmitMult: 3,
    suspicionMult: 3,
    suspicionMaxTimeoutMult: 3,
    awarenessMaxMult: 4,
    pushPullIntervalMs: 10_000,
    gossipIntervalMs: 150,
    gossipNodes: 2,
    gossipToTheDeadMs: 8000,
    deadNodeReclaimMs: 4000,
    streamTimeoutMs: 2000,
    maxPacketBytes: 1100,
    userShare: 0.4,
    settleIntervalMs: 700,
    reconnectIntervalMs: 3000,
    reconnectTimeoutMs: 25_000,
  },
  serfConfig: {
    reapIntervalMs: 4000,
    tombstoneTimeoutMs: 20_000,
    recentIntentTimeoutMs: 6000,
    broadcastTimeoutMs: 3000,
    leavePropagateMs: 500,
    eventBuffer: 16,
    queryBuffer: 8,
    queryTimeoutMult: 10,
  },
  extensions: (name) =>
    [
      { ...identities()(name), detector: "phi" as const, state: { mode: "push" as const, flow: { startRate: 1 } } },
      {
        ...identities({ mode: "observe" })(name),
        state: { order: "breadth" as const, maxPacketWrites: 3, syncNodes: 2 },
      },
      { crashGraceMs: 0, state: { mode: "pull" as const, gossipNodes: 0, tombstoneGraceMs: 15_000, maxSharedKeys: 3 } },
      undefined,
    ][Number(name.at(-1)) % 4],
  machine: (options) =>
    Object.assign(options, { flapDamping: { suppressLimit: 1, reuseLimit: 0.8, halfLifeMs: 20_000 } }),
};

it.each<[name: string, seed: number, hasFaults: boolean, settings?: Partial<ExtendedPoolOptions>]>([
  ["seed-1", 1, false],
  ["seed-2", 2, false],
  ["unusual-settings", 3, false, unusual],
  ["faults", 4, true],
  ["cut-detection", 5, true, { extensions: () => ({ detector: "cut" }) }],
  ["signed-claims", 6, true, { extensions: identities() }],
])("%s", async (name, seed, hasFaults, settings = {}) => {
  const lines: string[] = [];
  let [packets, length, second] = [0, 0, 0];
  /** For how long the machines allow their next wake-ups to be postponed. */
  const slackMs = () =>
    pool
      .living()
      .reduce((sum, { machine }) => sum + machine.latestDeadline() - machine.nextDeadline(), 0)
      .toFixed(0);
  const note = (text: string) => {
    // The traffic of each second, which changes with every rule for packets.
    const now = Math.floor(pool.world.now / 1000);
    if (now > second) lines.push(`${second} s: ${packets} packets, ${length} bytes, ${slackMs()} ms of slack`);
    if (now > second) [packets, length, second] = [0, 0, now];
    if (text !== "") lines.push(`  ${text}`);
  };
  const pool: BusyPool = new BusyPool({
    seed,
    settings,
    hasFaults,
    onPacket(_node, _to, bytes) {
      note("");
      packets++;
      length += bytes;
    },
    onEvent({ index }, event) {
      const isFrequent = event.type === "evidence" || event.type === "ping-complete" || event.type === "coordinate";
      if (!isFrequent) note(`${index} ${summary(event)}`);
    },
    onCommand: ({ index }, name, error) => note(`${index} > ${name}${error === undefined ? "" : `: ${error}`}`),
  });
  pool.run(150);
  lines.push("At the end:");
  for (const { index, machine } of pool.living()) {
    const { swim, serf } = machine;
    const { vec, height, error } = serf.coordinate();
    const coordinate = [...vec, height, error].map((part) => part.toPrecision(4)).join(" ");
    lines.push(
      `${index} ${JSON.stringify(serf.stats())}`,
      `  ${JSON.stringify({ ...swim.counters, ...machine.extensionDrops() })}`,
      `  members: ${serf
        .members()
        .map(({ name, status, incarnation }) => `${name} ${status} ${incarnation}`)
        .join(", ")}`,
      `  coordinate: ${coordinate}`,
      `  state: ${machine.isExtended ? JSON.stringify(inspect(machine.state)) : "none"}`,
    );
  }
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot(`./histories/${name}.txt`);
});
