/** Serf, whose own claims name no process, accepts claims and leaves that name one. */
import { createNode } from "hearsay";
import { expect, it } from "vitest";
import { hasSerf, Pool, patient, serfMembers, waitFor } from "../harness.ts";
import { complaintsIn, liveTwice } from "../named-claims.ts";

it.skipIf(!hasSerf)("Serf agents log no complaint, and no member refutes a claim", async () => {
  await using pool = new Pool("named");
  const flags = [patient];
  const join = await pool.serf({ flags });
  await pool.serf({ join, flags });
  const { agents } = pool;
  const seeds = agents.map(({ gossip }) => gossip);
  const logged = agents.map(({ output }) => output.length);
  const { name, address } = pool.place("witness");
  await using witness = await createNode({ name, bind: `${address}:7946`, seeds, profile: "wan", insecure: true });
  await waitFor(() => agents.every((agent) => witness.member(agent.name)));
  // The end of its start raises the witness's incarnation.
  await waitFor(() => witness.local().reservedTags["hs-drain"] === undefined);
  const incarnations = () => [witness, ...agents].map((one) => witness.member(one.name)!.incarnation);
  const before = incarnations();

  await liveTwice(pool, seeds, async (member, status, step) => {
    const lists = await Promise.all(agents.map(serfMembers));
    return lists.every((list) =>
      list.some((one) => one.name === member && one.status === status && one.tags.step === step),
    );
  });
  expect(incarnations()).toEqual(before);
  expect(agents.flatMap(({ output }, i) => complaintsIn(output.slice(logged[i])))).toEqual([]);
});
