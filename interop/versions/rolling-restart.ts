/** A rolling restart of three agents without state files, in which each step waits only for `/readyz`. */
import { expect } from "vitest";
import { type Agent, mendedMs, Pool, runCli, sleep, waitFor } from "../harness.ts";

const cli = (agent: Agent, command: string, ...words: string[]) =>
  runCli("hearsay", [...command.split(" "), `-rpc-addr=${agent.rpc}`, ...words]);

const get = (address: string, path: string) =>
  fetch(`http://${address}:7374${path}`, { headers: { authorization: "Bearer sesame" } }).catch(() => undefined);

/** The values of the shared key and of the counter at an agent, read at the same moment. */
function dataAt(address: string): Promise<unknown[]> {
  const read = async (path: string) => ((await (await get(address, path))?.json()) as { value?: unknown })?.value;
  return Promise.all([read("/v1/shared/round"), read("/v1/counters/rounds")]);
}

/** Asks much more often than a supervisor would, so that an early answer is noticed. */
async function untilReady(address: string): Promise<void> {
  for (const end = performance.now() + mendedMs; (await get(address, "/readyz"))?.status !== 200; await sleep(5)) {
    if (performance.now() > end) throw new Error(`the agent at ${address} does not get ready`);
  }
}

/**
 * Each round writes a key and counts, and then restarts all agents, in turn by SIGTERM and by SIGKILL.
 * @param checkout runs the agents until their first restart; default: this one
 */
export async function rollingRestart(rounds: number, checkout?: string): Promise<void> {
  await using pool = new Pool("ready");
  const places = [0, 1, 2].map(() => pool.place("hearsay"));
  const start = (i: number, options: { checkout?: string } = {}) => {
    const flags = [
      `-http-addr=${places[i]!.address}`,
      "-http-token=sesame",
      ...places.map(({ address }) => `-retry-join=${address}`),
    ];
    return pool.hearsay({ ...places[i]!, ...options, flags: [...flags, ...(i === 2 ? ["-isolate"] : [])] });
  };
  const agents: Agent[] = [];
  for (const i of places.keys()) agents.push(await start(i, checkout === undefined ? {} : { checkout }));
  for (let round = 1; round <= rounds; round++) {
    const expected = [`round ${round}`, String(round)];
    await cli(agents[round % 3]!, "state set", "-shared", "round", `round ${round}`);
    await cli(agents[round % 3]!, "counter add", "rounds", "1");
    const haveAll = async () =>
      (await Promise.all(places.map(({ address }) => dataAt(address)))).every((data) => `${data}` === `${expected}`);
    await waitFor(haveAll, mendedMs, () => `the writes of round ${round} do not reach all agents`);
    for (const [i, { address }] of places.entries()) {
      await (round % 2 === 0 ? agents[i]!.kill() : agents[i]!.terminate());
      const [agent, data] = await Promise.all([start(i), untilReady(address).then(() => dataAt(address))]);
      expect(data, `round ${round}:\n${agent.output}`).toEqual(expected);
      agents[i] = agent;
    }
  }
}
