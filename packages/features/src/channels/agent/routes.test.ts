import { expect, test } from "vitest";
import { changeMessages } from "../../../../agent/test/examples.ts";
import { HttpTest } from "../../../../agent/test/http-server.ts";

async function pool() {
  const agent = await HttpTest.start({ members: ["a", "b"] });
  return { agent, b: agent.pool.of("b") };
}

test("channels, and a subscription that continues", async () => {
  const { agent } = await pool();
  await using _ = agent;
  const publish = (value: unknown) => agent.ask("POST /v1/channels/news", { body: { value } });
  const messages = agent.events("GET /v1/channels/news");
  const first = messages.next();
  await expect.poll(() => agent.pool.subscribed).toEqual(["news"]);
  expect(await publish("one")).toMatchObject({ status: 204 });
  const { value: one } = await first;
  expect(one).toMatchObject({ event: "message", data: { from: "a", seq: 1, value: "one" } });
  await publish("two");
  const again = agent.events("GET /v1/channels/news", { headers: { "last-event-id": one!.id! } });
  expect((await again.next()).value).toMatchObject({ data: { seq: 2, value: "two" } });
  expect(await agent.ask("GET /v1/channels/news?after=x")).toMatchObject({ status: 400 });
});

test("a subscription ends with its client, and names missed messages and restarts", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  changeMessages(agent.node, "b", { seq: 8, missed: 7, restarted: true });
  const gone = new AbortController();
  const messages = agent.events("GET /v1/channels/news", { signal: gone.signal });
  const first = messages.next();
  await expect.poll(() => agent.pool.subscribed).toEqual(["news"]);
  await b.channel("news").publish(1);
  expect((await first).value).toMatchObject({
    event: "missed",
    data: { reason: "7 messages from b: no member retains them" },
  });
  expect((await messages.next()).value.data).toEqual({ from: "b", seq: 8, value: 1, restarted: true });
  const end = messages.next().catch(() => {});
  gone.abort();
  await end;
  await expect.poll(() => agent.pool.subscribed).toEqual([]);
});

test("a subscription continues although many members have published", async () => {
  const { agent } = await pool();
  await using _ = agent;
  // A pool of 800 members would take too long.
  const { channel } = agent.node;
  const sent = Array.from({ length: 800 }, (_, i) => ({ from: `member-${i}`, seq: 1, value: i, missed: 0 }));
  const position: Record<string, number[]> = {};
  async function* many() {
    for (const message of sent) {
      position[message.from] = [Date.now(), 1, 1];
      yield message;
    }
  }
  agent.node.channel = () =>
    ({ subscribe: () => Object.assign(many(), { position, ready: Promise.resolve(), close() {} }) }) as never;
  const messages = agent.events("GET /v1/channels/news");
  const first = messages.next();
  let { value: message } = await first;
  let last = message!.id!;
  let [content, longIds] = [0, 0];
  while (message!.data.value !== 799) {
    ({ value: message } = await messages.next());
    last = message!.id ?? last;
    content += JSON.stringify(message!.data).length;
    if (message!.id && last.length > 2048) longIds += last.length;
  }
  // Long ids take at most half of the stream, but for the latest.
  expect(longIds).toBeLessThan(content + 2 * last.length);
  // More than Node.js allows for headers by default.
  expect(last.length).toBeGreaterThan(16_384);
  agent.node.channel = channel;
  const again = agent.events("GET /v1/channels/news", { headers: { "last-event-id": last } }).next();
  await expect.poll(() => agent.pool.subscribed).toEqual(["news"]);
  await agent.node.channel("news").publish("new");
  expect((await again).value).toMatchObject({ data: { value: "new" } });
});
