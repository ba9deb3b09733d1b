/**
 * What docs/agent/moving-from-serf.md#joining-a-consul-pool says, with a real Consul server: `npm test -- --project long consul`, with `consul` on the PATH. Everything
 * runs on the loopback of a network namespace without a route to the outside.
 */

import { execFile, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { decode } from "@msgpack/msgpack";
import { describe, expect, onTestFinished, test } from "vitest";
import { canNetns, mendedMs, Pool, statusOf, waitFor } from "../harness.ts";
import { complaintsIn } from "../named-claims.ts";
import { Network } from "../network.ts";

const hasConsul = (process.env.PATH ?? "").split(delimiter).some((folder) => existsSync(join(folder, "consul")));

describe.skipIf(!hasConsul || !canNetns)("a Consul server", () => {
  test("lists an agent, sends it events, and refuses one of another datacenter", async () => {
    await using network = new Network(0);
    await using pool = new Pool("consul");
    const host = network.hub;
    expect(spawnSync("ip", ["-n", host.namespace, "route", "show", "default"]).stdout.toString()).toBe("");
    const folder = mkdtempSync(join(tmpdir(), "hearsay-consul-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));

    const consulLine = [...host.enter, "env", "CHECKPOINT_DISABLE=1", "consul"];
    /** The output of a command, also if it fails. */
    const consul = async (...args: readonly string[]): Promise<string> => {
      const run = promisify(execFile)(consulLine[0]!, [...consulLine.slice(1), ...args]);
      const { stdout, stderr } = await run.catch((error) => error);
      return stdout + stderr;
    };
    const encrypt = Buffer.alloc(32, 3).toString("base64");
    const server = pool.run([
      ...consulLine,
      "agent",
      "-server",
      "-bootstrap",
      "-node=server",
      "-bind=127.0.0.1",
      `-encrypt=${encrypt}`,
      `-data-dir=${folder}/data`,
      "-hcl=disable_update_check=true",
    ]);
    let log = "";
    for (const stream of [server.stdout!, server.stderr!]) stream.on("data", (text) => (log += text));
    const until = (condition: () => boolean | Promise<boolean>) =>
      waitFor(condition, mendedMs, () => [log, ...pool.agents.map(({ output }) => output)].join("\n"));
    const isInCatalog = async (name: string) => (await consul("catalog", "nodes")).includes(name);
    await until(() => isInCatalog("server"));

    const start = (name: string, dc: string, ...flags: readonly string[]) =>
      pool.hearsay({
        name,
        host,
        address: pool.place(name).address,
        join: "127.0.0.1:8301",
        encrypt,
        tags: { role: "node", dc },
        flags,
      });
    const payload = join(folder, "payload");
    const handler = `user:consul:event:deploy=cat > ${payload}.new && mv ${payload}.new ${payload}`;
    const agent = await start("guest", "dc1", "-event-handler", handler);
    await until(() => isInCatalog("guest"));
    expect(await statusOf("server", agent)).toBe("alive");
    const checks = async () => {
      const [program, ...args] = [...host.enter, "curl", "-s", "--noproxy", "*", "127.0.0.1:8500/v1/health/node/guest"];
      return JSON.parse((await promisify(execFile)(program!, args)).stdout);
    };
    expect(await checks()).toMatchObject([{ CheckID: "serfHealth", Status: "passing" }]);

    // The filters name other nodes, and the handler runs nevertheless.
    await consul("event", "-name=deploy", "-node=other", "-service=web", "-tag=blue", "v2");
    await until(() => existsSync(payload));
    // A handler's input ends with a newline.
    expect(decode(readFileSync(payload).subarray(0, -1))).toMatchObject({
      p: Buffer.from("v2"),
      nf: "other",
      sf: "web",
      tf: "blue",
    });

    // Consul stores coordinates every few seconds. Its own shows that it has begun.
    await until(async () => (await consul("rtt", "server", "server")).includes("Estimated"));
    expect(await consul("rtt", "guest", "server")).toContain('Could not find a coordinate for node "guest"');

    const stranger = await start("stranger", "dc2");
    await until(() => log.includes("part of wrong datacenter 'dc2'"));
    await until(() => stranger.output.includes("Join completed"));
    expect(await statusOf("server", stranger)).toBe("alive");
    expect(await consul("members")).not.toContain("stranger");
    await stranger.kill();

    await agent.leave();
    await until(async () => !(await isInCatalog("guest")));
    expect(await consul("members")).toMatch(/^guest .* left /m);
    // The agent's claims and its leave name its process.
    const gossipComplaints = complaintsIn(log).filter((line) => /(memberlist|serf): /.test(line));
    expect(gossipComplaints.filter((line) => !line.includes("wrong datacenter"))).toEqual([]);
  });
});
