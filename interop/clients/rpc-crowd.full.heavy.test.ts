/** Many RPC clients of one agent, in a pool with a Serf agent. The clients delay no probe. */
import { connect } from "node:net";
import { expect, test } from "vitest";
import { RpcClient } from "../../packages/agent/src/rpc/client/client.ts";
import { encode } from "../../packages/agent/src/rpc/messages/messages.ts";
import { hasSerf, Pool, patient, sleep, untilAllSee } from "../harness.ts";

test.skipIf(!hasSerf)("200 clients, one of which never reads, do not disturb gossip", async () => {
  await using pool = new Pool("rpc-crowd");
  const flags = [patient];
  const a = await pool.hearsay({ flags });
  const b = await pool.serf({ flags, join: a });
  await untilAllSee([a, b], { [a.name]: "alive", [b.name]: "alive" });
  const [host, port] = a.rpc.split(":") as [string, string];
  const clients = await Promise.all(
    Array.from({ length: 200 }, () => RpcClient.connect({ host, port: Number(port), timeoutMs: 30_000 })),
  );
  const deaf = connect(Number(port), host).pause();
  deaf.on("error", () => {});
  const requests = Array.from({ length: 5000 }, (_, i) => [{ Command: "members", Seq: i + 1 }]).flat();
  deaf.write(encode({ Command: "handshake", Seq: 0 }, { Version: 1 }, ...requests));
  try {
    const until = performance.now() + 10_000;
    await Promise.all(
      clients.map(async (client) => {
        await client.stream("*");
        while (performance.now() < until) {
          expect(await client.members()).toHaveLength(2);
          await sleep(50);
        }
      }),
    );
    const { serf } = await clients[0]!.stats();
    // Each agent has probed the other. No probe may be lost or late.
    expect(serf).toMatchObject({ health_score: "0", failed: "0", members: "2" });
    expect(a.output).not.toContain("suspect");
    expect(b.output).not.toMatch(/[Ss]uspect|EventMemberFailed/);
  } finally {
    deaf.destroy();
    for (const client of clients) await client.close();
  }
});
