/** Three Socket.IO servers, each with a client and ten broadcasts a second, go through a crash, a rolling restart and a pause. */
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { io as connect } from "socket.io-client";
import { expect, onTestFinished } from "vitest";
import { closedAddress } from "../../tests/loopback.ts";
import { launch, mendedMs, sleep } from "../harness.ts";

const program = fileURLToPath(new URL("socket-io-server.mjs", import.meta.url));
const poll = (read: () => unknown) => expect.poll(read, { timeout: mendedMs });

const current = fileURLToPath(new URL("../..", import.meta.url));

interface Faults {
  readonly crashes: number;
  readonly pauseMs: number;
  readonly routing?: "rooms" | undefined;
  /** The folder of a built release, which the servers run until their first restart. */
  readonly upgradeFrom?: string;
}

/** Returns the time from each crash to the result of `fetchSockets`, in ms, and the number of broadcasts that clients have received. */
export async function runFaults({ crashes, pauseMs, routing, upgradeFrom }: Faults) {
  const addresses = [await closedAddress(), await closedAddress(), await closedAddress()];
  const problems: string[] = [];
  /** By process: its last tick that any client has received. */
  const latest = new Map<number, number>();
  let received = 0;

  async function start(i: number, checkout = current) {
    const options = JSON.stringify({ routing });
    const child = launch([process.execPath, program, checkout, options, `s${i}`, addresses[i]!, ...addresses]);
    createInterface(child.stderr!).on("line", (line) => problems.push(`s${i}: ${line}`));
    latest.set(child.pid!, 0);
    const lines = createInterface(child.stdout!)[Symbol.asyncIterator]();
    const url = `http://127.0.0.1:${(await lines.next()).value}`;
    const client = connect(url, { transports: ["websocket"], forceNew: true, reconnection: false });
    onTestFinished(() => void [client.close(), child.kill("SIGKILL")]);
    const last = new Map<number, number>();
    let before = new Map<number, number>();
    client.on("connect", () => (before = new Map(latest)));
    client.on("tick", (pid: number, tick: number) => {
      // One tick may have been under way when the client connected.
      const isRight = last.has(pid) ? tick === last.get(pid)! + 1 : tick <= (before.get(pid) ?? -1) + 2;
      if (!isRight) problems.push(`s${i}: tick ${tick} of ${pid} follows ${last.get(pid)}`);
      last.set(pid, tick);
      latest.set(pid, Math.max(tick, latest.get(pid) ?? 0));
      received++;
    });
    await poll(() => client.connected).toBe(true);
    return { child, pid: child.pid!, lines, last, fetch: () => client.emitWithAck("fetch") };
  }

  const servers = [await start(0, upgradeFrom), await start(1, upgradeFrom), await start(2, upgradeFrom)];
  const untilAllHave = (pid: number, tick: number, receivers = servers) =>
    poll(() => Math.min(...receivers.map(({ last }) => last.get(pid) ?? 0))).toBeGreaterThanOrEqual(tick);
  const settle = async () => {
    await Promise.all(servers.map(({ pid }) => untilAllHave(pid, (latest.get(pid) ?? 0) + 2)));
    expect(await Promise.all(servers.map(({ fetch }) => fetch()))).toEqual([3, 3, 3]);
    expect(problems).toEqual([]);
  };
  const pause = async (i: number, ms: number) => {
    servers[i]!.child.kill("SIGSTOP");
    const others = servers.toSpliced(i, 1);
    await Promise.all([sleep(ms), untilAllHave(others[0]!.pid, latest.get(others[0]!.pid)! + 5, others)]);
    servers[i]!.child.kill("SIGCONT");
    await settle();
  };
  await settle();

  // The members of a new pool have their watch streams within 2 s. Before that, only probes detect a crash.
  for (const { pid } of servers) await untilAllHave(pid, 30);

  const fetchMs: number[] = [];
  for (let round = 0; round < crashes; round++) {
    const i = round % 3;
    const began = performance.now();
    servers[i]!.child.kill("SIGKILL");
    await once(servers[i]!.child, "exit");
    // On a busy machine a failure can take longer to detect than one call waits.
    await poll(() => servers[(i + 1) % 3]!.fetch()).toBe(2);
    fetchMs.push(Math.round(performance.now() - began));
    servers[i] = await start(i);
    await settle();
  }

  for (const [i, { child, pid, lines }] of servers.entries()) {
    const exit = once(child, "exit");
    child.kill("SIGTERM");
    await untilAllHave(pid, Number((await lines.next()).value), servers.toSpliced(i, 1));
    expect(await exit).toEqual([0, null]);
    servers[i] = await start(i);
    await settle();
    // Each version replays its calls for the other one.
    if (upgradeFrom && i === 0) for (const paused of [0, 1]) await pause(paused, 1500);
  }

  await pause(1, pauseMs);
  return { fetchMs, received };
}
