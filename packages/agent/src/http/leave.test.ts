/** A real agent with open HTTP streams leaves its pool. */
import { afterEach, expect, test } from "vitest";
import { agent, endAgents } from "../../test/running-agents.ts";
import { createClient } from "./client/client.ts";

afterEach(endAgents);

test("clients see the leave of another agent; their own agent ends although their streams are open", async () => {
  const a = await agent("-node=a", "-http-addr=127.0.0.1:0", "-http-token=secret");
  const b = await agent("-node=b", "-http-addr=127.0.0.1:0", "-http-token=secret", `-join=${a.gossip}`);
  const clientOf = async (run: { readonly out: string }) => {
    await expect.poll(() => run.out).toMatch(/HTTP API at \S+/);
    return createClient(/HTTP API at (\S+)/.exec(run.out)![1]!, { token: "secret" });
  };
  const [clientA, clientB] = [await clientOf(a), await clientOf(b)];
  const stop = new AbortController();
  const eventsOf = (client: typeof clientA) =>
    client.stream("GET /v1/events", { query: { after: "0-0" }, signal: stop.signal })[Symbol.asyncIterator]();
  const [atA, atB] = [eventsOf(clientA), eventsOf(clientB)];
  expect([(await atA.next()).value, (await atB.next()).value]).toMatchObject([
    { event: "missed" },
    { event: "missed" },
  ]);
  await clientB.request("POST /v1/leave");
  expect(await b.code).toBe(0);
  await atB.return?.();
  for (let next = await atA.next(); ; next = await atA.next()) {
    if (next.value?.event === "member-leave" && (next.value.data as { member: { name: string } }).member.name === "b")
      break;
  }
  stop.abort();
  expect(await atA.next()).toMatchObject({ done: true });
});
