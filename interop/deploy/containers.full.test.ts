/** The image of `deploy/Dockerfile`. Its command runs as process 1 of a PID namespace, without a container engine. */
import { existsSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { mendedMs, Pool, runCli, statusOf, waitFor } from "../harness.ts";
import { Network } from "../network.ts";
import { Container, canRunImage, healthCheck } from "./container.ts";

const key = Buffer.alloc(32, 1).toString("base64");

describe.skipIf(!canRunImage)("the image", () => {
  test("is healthy, removes processes that handlers leave behind, and leaves the pool when it is stopped", async () => {
    await using network = new Network(2);
    await using pool = new Pool("container");
    const peer = await pool.hearsay({ host: network.hosts[0]!, encrypt: key });
    using container = new Container(network.hosts[1]!, "container", { encrypt_key: key });
    const explain = () => container.output;
    const handler = "user:leave-behind=(sleep 0.1; echo done > /var/lib/hearsay/left) &";
    await container.run(pool, [`-retry-join=${peer.gossip}`, "-event-handler", handler]);
    await waitFor(async () => (await statusOf("container", peer)) === "alive", mendedMs, explain);
    await container.exec(healthCheck);
    // This account shares the container's network, but not its secret.
    await expect(runCli("hearsay", ["members"], container.host)).rejects.toThrow("Authentication required");

    await runCli("hearsay", ["event", `-rpc-addr=${peer.rpc}`, "-coalesce=false", "leave-behind"], peer.host);
    await waitFor(() => existsSync(container.path("var/lib/hearsay/left")), mendedMs, explain);
    // Only the agent is left.
    await waitFor(
      () => /^[^Z]$/.test(container.childStates),
      mendedMs,
      () => container.childStates,
    );

    container.stop();
    expect(await container.ended, explain()).toBe(0);
    await waitFor(async () => (await statusOf("container", peer)) === "left", mendedMs, explain);
  });
});
