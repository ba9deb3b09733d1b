/** 500 HTTP clients that read slowly or not at all do not disturb gossip, and the agent's memory stays bounded. */
import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { RpcClient } from "../../packages/agent/src/rpc/client/client.ts";
import { type Agent, all, hearsayMembers, Pool, patient, sees, waitFor } from "../harness.ts";

const CLIENTS = 500;
const authorization = "Bearer secret";

const residentMiB = ({ pid }: Agent) =>
  Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) / 1024;

/** Starts an agent with HTTP. */
async function httpAgent(pool: Pool): Promise<readonly [agent: Agent, url: string]> {
  const { address } = pool.place("http");
  const agent = await pool.hearsay({ address, flags: [`-http-addr=${address}:7374`, "-http-token=secret", patient] });
  await waitFor(() => agent.output.includes("HTTP API at"));
  return [agent, `http://${address}:7374`];
}

/** Sends a request and reads nothing. */
function ask({ address }: Agent, path: string): Socket {
  const socket = connect(7374, address).on("error", () => {});
  socket.write(`GET ${path} HTTP/1.1\r\nhost: ${address}\r\nauthorization: ${authorization}\r\n\r\n`);
  return socket.pause();
}

describe.skipIf(process.platform !== "linux")("an agent with HTTP", () => {
  it(`${CLIENTS} slow clients do not disturb gossip`, async () => {
    await using pool = new Pool("http");
    const [agent, url] = await httpAgent(pool);
    const options = { join: agent, flags: [patient] };
    const others = [await pool.hearsay(options), await pool.hearsay(options)];
    const every = [agent, ...others];
    const agree = async () => (await Promise.all(every.map(hearsayMembers))).every((list) => sees(list, all(every)));
    await waitFor(agree);
    const memoryBefore = residentMiB(agent);
    const sockets = Array.from({ length: CLIENTS }, () => ask(agent, "/v1/events"));
    try {
      const accepted = "HTTP/1.1 200";
      // Lets each paused socket fill its buffer.
      for (const socket of sockets) socket.read(0);
      await waitFor(() => sockets.every((socket) => socket.readableLength >= accepted.length));
      for (const socket of sockets) expect(String(socket.read(accepted.length))).toBe(accepted);
      const [host, port] = others[0]!.rpc.split(":") as [string, string];
      await using sender = await RpcClient.connect({ host, port: Number(port) });
      for (let i = 0; i < 40; i++) {
        await Promise.all(Array.from({ length: 50 }, (_, k) => sender.event(`e${i}-${k}`, "x".repeat(400))));
        for (const socket of sockets) socket.read(2048);
        await sleep(250);
      }
      const metrics = await (await fetch(`${url}/metrics`, { headers: { authorization } })).text();
      // The agent has suspected no member, and no member has suspected the agent.
      for (const what of ["suspicions", "refutations", "deaths"]) {
        expect(metrics.match(new RegExp(`^hearsay_${what}_total .*$`, "m"))?.[0]).toBe(`hearsay_${what}_total 0`);
      }
      expect(residentMiB(agent) - memoryBefore).toBeLessThan(100);
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  });
});
