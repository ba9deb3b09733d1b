/** `hearsay health`: tells by its exit code whether an agent is live and ready, for container checks and scripts. */
import type { Health } from "@hearsay/node/api/api";
import { type HealthFacts, judge, requireMembers } from "@hearsay/node/health/health";
import { type RpcClient, RpcError } from "../../rpc/client/client.ts";
import { rpcErrorName } from "../../rpc/messages/errors.ts";
import { withAgent } from "../client/rpc-connection.ts";
import { json, parseFormat, printable } from "../output.ts";
import { type Call, CommandError } from "../spec.ts";

/** Scripts depend on these numbers. 1 is any other failure, as of all commands. Docker reserves 2. */
const EXIT_CODES = { ready: 0, "not ready": 3, "not live": 4, unreachable: 5 } as const;

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const format = parseFormat(flags.text("format"));
  let health: Health;
  try {
    health = await readHealth(call);
  } catch (error) {
    if (!isUnreachable(error)) throw error;
    io.err(`${error.message}\n`);
    return EXIT_CODES.unreachable;
  }
  if (flags.on("connected")) health = requireMembers(health);
  const result = !health.live ? "not live" : health.ready ? "ready" : "not ready";
  if (format === "json") io.out(json(health));
  else {
    const lines = health.reasons.map(({ code, message }) => `  ${printable(message ? `${code}: ${message}` : code)}\n`);
    io.out(`${result}\n${lines.join("")}`);
    // The reasons name the library's method.
    if (lines.some((line) => line.includes("forceLeave")))
      io.err('To call forceLeave, run "hearsay force-leave NODE".\n');
  }
  return flags.on("live") && health.live ? 0 : EXIT_CODES[result];
}

/** Any failure except an error answer: the agent is not there, or does not answer. */
function isUnreachable(error: unknown): error is CommandError {
  return error instanceof CommandError && error.cause instanceof RpcError && error.cause.code !== "REFUSED";
}

async function readHealth(call: Call): Promise<Health> {
  const failing = "Error querying agent";
  try {
    return await withAgent(call, failing, (client) => client.health());
  } catch (error) {
    const { cause } = error as CommandError;
    if (!(cause instanceof RpcError) || rpcErrorName(cause.message) !== "unsupportedCommand") throw error;
    // The agent has closed the connection, as after every unknown command.
    return judge(await withAgent(call, failing, knownFacts));
  }
}

/** The facts that a Serf agent reports. */
async function knownFacts(client: RpcClient): Promise<HealthFacts> {
  const { agent, serf } = await client.stats();
  const members = await client.members();
  const own = members.find(({ name }) => name === agent?.name);
  const count = (status: string) => members.filter((member) => member !== own && member.status === status).length;
  return {
    others: { alive: count("alive"), failed: count("failed") },
    isLeaving: own !== undefined && own.status !== "alive",
    queues: {
      // Serf does not report memberlist's queue.
      member: 0,
      intent: Number(serf?.intent_queue ?? 0),
      event: Number(serf?.event_queue ?? 0),
      query: Number(serf?.query_queue ?? 0),
    },
  };
}
