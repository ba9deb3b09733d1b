/** A burst of user events in a pool of both kinds: every agent handles each event once. */
import { expect, it } from "vitest";
import { RpcClient } from "../../packages/agent/src/rpc/client/client.ts";
import { type Agent, all, hasSerf, Pool, untilAllSee, waitFor } from "../harness.ts";

/** Names of the user events that an agent has handled, from its log. */
const handled = (agent: Agent) =>
  [...agent.output.matchAll(/Received event: user-event: (\S+)/g)].map(([, name]) => name!);

it.skipIf(!hasSerf)("two agents send 1,000 awaited events each, and every agent handles all of them once", async () => {
  await using pool = new Pool("burst");
  const agents = await pool.mixed(2, "hearsay");
  await untilAllSee(agents, all(agents));
  const senders = agents.filter(({ kind }) => kind === "hearsay");
  const expected = senders.flatMap((_, s) => Array.from({ length: 1000 }, (_, i) => `e${s}-${i}`)).sort();
  await Promise.all(
    senders.map(async ({ rpc }, s) => {
      const [host, port] = rpc.split(":") as [string, string];
      await using client = await RpcClient.connect({ host, port: Number(port) });
      await Promise.all(Array.from({ length: 1000 }, (_, i) => client.event(`e${s}-${i}`, "")));
    }),
  );
  await waitFor(async () => agents.every((agent) => handled(agent).length >= expected.length));
  for (const agent of agents) expect(handled(agent).sort(), agent.name).toEqual(expected);
});
