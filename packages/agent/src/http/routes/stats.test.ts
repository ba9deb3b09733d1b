/** What the dashboard draws: the counters, and the member that reports a suspicion. */
import { expect, test, vi } from "vitest";
import { HttpTest } from "../../../test/http-server.ts";
import { memberRecord } from "../../../test/members.ts";

test("the round-trip times of probes, as the number in each bucket", async () => {
  await using agent = await HttpTest.start();
  const bucket = (le: string, value: number) => ({ name: "x_bucket", labels: { le }, value });
  const samples = [bucket("0.001", 2), bucket("0.005", 2), bucket("0.25", 7), bucket("+Inf", 8)];
  const sum = { name: "x_sum", labels: {}, value: 0.7 };
  agent.node.metrics = () => [
    { name: "hearsay_probe_rtt_seconds", type: "histogram", help: "", samples: [...samples, sum] },
  ];
  expect(await agent.ask("GET /v1/stats")).toMatchObject({
    status: 200,
    body: { healthScore: 0, probes: { limitsMs: [1, 5, 250], counts: [2, 0, 5, 1] } },
  });
});

test("the history has the counters of the last three minutes, and ends with the server", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  try {
    let sent = 0;
    {
      await using agent = await HttpTest.start();
      const stats = agent.node.stats();
      agent.node.stats = () => ({ ...stats, packetsSent: sent });
      for (sent = 1; sent <= 100; sent++) vi.advanceTimersByTime(2000);
      const { samples } = (await agent.ask("GET /v1/stats/history")).body as { samples: { packets: object }[] };
      expect([samples.length, samples[0]!.packets, samples.at(-1)!.packets]).toMatchObject([
        91,
        { sent: 10 },
        { sent: 100 },
      ]);
    }
    expect(vi.getTimerCount()).toBe(0);
  } finally {
    vi.useRealTimers();
  }
});

test("a suspicion names the member that has reported it", async () => {
  await using agent = await HttpTest.start();
  const suspicion = { confirmations: 0, confirmationsWanted: 3, remainingMs: 4000, at: 1, incarnation: 1 };
  const evidence = { ...suspicion, type: "suspected", from: "c", time: new Date(0) } as const;
  agent.node.why = () => ({ name: "b", member: undefined, summary: "suspect", evidence: [evidence] });
  for (const type of ["member-suspect", "member-refuted"] as const) agent.node.emit(type, memberRecord("b"));
  const events = agent.events("GET /v1/events?after=0-0");
  await events.next(); // `missed`, because the id is from no earlier event
  expect((await events.next()).value.data).toMatchObject({ member: { name: "b" }, from: "c" });
  expect((await events.next()).value.data).not.toHaveProperty("from");
});
