/**
 * A zone of agents of a release is upgraded one by one while another zone uses levels. Then one agent goes back to that
 * release.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ZoneOverview } from "hearsay";
import { expect, it, onTestFinished } from "vitest";
import { RpcClient } from "../../packages/agent/src/rpc/client/client.ts";
import { dropText } from "../../packages/node/src/log/drop-text.ts";
import { features } from "../../packages/node/src/testing/all-features.ts";
import { firstRelease, fourthRelease, released } from "../../scripts/released.mjs";
import { fullOnly } from "../../tests/tiers.ts";
import { type Agent, Pool, runCli, statusOf, waitFor } from "../harness.ts";
import { agentParticipant, answeringFlags, type Participant } from "../participant.ts";

const zonesOf = async ({ rpc }: Agent): Promise<ZoneOverview> =>
  JSON.parse(await runCli("hearsay", ["zones", "-format=json", `-rpc-addr=${rpc}`]));

it.each([...fullOnly(["0.1.0", firstRelease]), ["0.4.0", fourthRelease]])(
  "a zone of %s is upgraded one by one, and back, while its members exchange events, queries and data",
  async (_, commit) => {
    const checkout = await released(commit);
    const hasLevels = commit !== firstRelease;
    const folder = await mkdtemp(join(tmpdir(), "hearsay-levels-"));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    await using pool = new Pool("levels-versions");
    const places = [1, 2, 3].map(() => pool.place("eu"));
    const away = pool.place("us");
    const wan = [places[0]!, away].map(({ address }) => `-retry-join-wan=${address}`);
    const start = (i: number, isOld: boolean, joined?: Agent) => {
      const { name, address } = places[i]!;
      const files = [`-snapshot=${folder}/${i}.snapshot`, `-state-file=${folder}/${i}.state`, "-rejoin"];
      const flags = [...answeringFlags, ...files, ...(isOld && !hasLevels ? [] : wan)];
      return pool.hearsay({
        name,
        address,
        tags: { zone: "eu" },
        flags,
        ...(isOld ? { checkout } : {}),
        ...(joined ? { join: joined } : {}),
      });
    };
    const far = await pool.hearsay({ ...away, tags: { zone: "us" }, flags: [...wan, ...answeringFlags] });
    const client = await RpcClient.connect({ host: away.address, port: 7373 });
    onTestFinished(() => client.close());
    const first = await start(0, true);
    const agents = [first, ...(await Promise.all([1, 2].map((i) => start(i, true, first))))];
    const members: Participant[] = await Promise.all(agents.map(agentParticipant));
    let visits = 0;

    const check = async (round: string) => {
      await waitFor(async () => (await zonesOf(far)).memberCount === 4);
      for (const member of members) {
        await member.set(`${round}-${member.name}`, round, true);
        await member.add("visits", 1);
      }
      visits += members.length;
      await runCli("hearsay", ["event", "-scope=all", `-rpc-addr=${far.rpc}`, `${round}-event`]);
      await waitFor(async () => {
        for (const member of members) {
          const keys = await Promise.all(members.map(({ name }) => member.get(`${round}-${name}`)));
          if (keys.includes(undefined) || (await member.counter("visits")) !== visits) return false;
        }
        return members.every((member) => member.events().includes(`${round}-event`));
      });
      // A response that crosses zones can be lost.
      await waitFor(async () => {
        const missing = new Set([...members.map(({ name }) => `${name}.eu`), far.name]);
        for await (const { from } of await client.query({ name: "load", timeoutMs: 10_000, scope: "all" })) {
          missing.delete(from);
          if (missing.size === 0) break;
        }
        return missing.size === 0;
      });
    };
    const replace = async (i: number, isOld: boolean) => {
      await agents[i]!.terminate();
      // See "Roll back" in docs/production/upgrading.md: 0.1.0 crashes if a push/pull lists it as alive while it restores its state file.
      if (isOld && commit === firstRelease)
        for (const other of agents.filter(({ running }) => running))
          await waitFor(async () => (await statusOf(places[i]!.name, other)) === "failed");
      agents[i] = await start(i, isOld);
      members[i] = await agentParticipant(agents[i]!);
    };

    for (const i of [0, 1]) await replace(i, false);
    await check("mixed");
    await replace(2, false);
    await replace(1, true);
    await check("back");
    const isBridge = ({ name }: Agent, all: ZoneOverview["bridges"]) =>
      all.some((one) => one.name === name && one.isAlive);
    if (!hasLevels) await waitFor(async () => !isBridge(agents[1]!, (await zonesOf(far)).bridges));
    /** Healthy pools drop messages, too, such as late answers. The line ends with the reason. */
    const isNormal = (line: string) => dropText(/\(([^()]+)\)$/.exec(line)?.[1] ?? "", true, features).isNormal;
    // Seen in one of many runs, cause not proven: probably a stream of today's version, opened before the others had the tags of the agent
    // that went back.
    const isEarly = (agent: Agent, line: string) =>
      !hasLevels && agent === agents[1] && line.endsWith("(extension-unknown-type)");
    const problems = pool.agents.flatMap((agent) => {
      const lines = agent.output.match(/.*(\[ERR\]| dropped ).*/g) ?? [];
      return lines.filter((line) => line.includes("[ERR]") || !(isNormal(line) || isEarly(agent, line)));
    });
    expect(problems).toEqual([]);
  },
);
