/** A Serf agent among 40 members that send their news along fixed links. */
import { createNode, type HearsayNode } from "hearsay";
import { expect, it, onTestFinished } from "vitest";
import { hasSerf, type ListedMember, Pool, runCli, serfMembers, waitFor } from "../harness.ts";

/** Less than the interval of the push/pulls in a pool of this size, which would hide lost news: ms. */
const newsMs = 20_000;

it.skipIf(!hasSerf)("the agent sees every change, and all members see the agent's", async () => {
  await using pool = new Pool("large");
  const nodes: HearsayNode[] = [];
  const add = async () => {
    const { name, address } = pool.place("node");
    const seeds = nodes.slice(0, 1).map((seed) => `${seed.address}:${seed.port}`);
    const node = await createNode({ name, bind: `${address}:0`, seeds, insecure: true });
    onTestFinished(() => node.close());
    nodes.push(node);
    return node;
  };
  for (let i = 0; i < 40; i++) await add();
  const join = `${nodes[0]!.address}:${nodes[0]!.port}`;
  const agent = await pool.serf({ join });
  await waitFor(() => nodes.every((node) => node.stats().alive === 41));
  const untilSeen = ({ name }: HearsayNode, test: (member: ListedMember) => boolean) =>
    waitFor(async () => (await serfMembers(agent)).some((one) => one.name === name && test(one)), newsMs);

  for (let round = 0; round < 3; round++) {
    await untilSeen(await add(), ({ status }) => status === "alive");
    const [changer, leaver, victim] = [nodes[1]!, ...nodes.splice(10, 2)];
    await Promise.all([changer.setTags({ round: `${round}` }), leaver!.leave(), victim!.close()]);
    await untilSeen(changer, ({ tags }) => tags.round === `${round}`);
    await untilSeen(leaver!, ({ status }) => status === "left");
    await untilSeen(victim!, ({ status }) => status === "failed");
  }
  await runCli("serf", ["tags", `-rpc-addr=${agent.rpc}`, "-set", "role=serf"]);
  await waitFor(() => nodes.every((node) => node.member(agent.name)?.tags.role === "serf"), newsMs);
  expect(agent.output).not.toMatch(/ping version|decode coordinate|unknown type|dropped .*coordinate/i);
  const drops = nodes.flatMap((node) => Object.keys(node.stats().drops));
  expect(drops.filter((reason) => /malformed|unknown-type/.test(reason))).toEqual([]);
});
