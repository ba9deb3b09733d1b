import { withAgent } from "../client/rpc-connection.ts";
import { json, parseFormat, printable, sorted } from "../output.ts";
import { type Call, UsageError } from "../spec.ts";

const FAILING = "Error querying agent";
const NO_METRICS = "this agent has no metrics: it is running Serf; use -format=json";

export async function run(call: Call): Promise<number> {
  const wanted = call.flags.text("format");
  if (wanted === "prometheus") {
    const serfNames = call.flags.on("serf-names");
    call.io.out(withoutProcess(await withAgent(call, FAILING, (client) => client.metrics({ serfNames }), NO_METRICS)));
    return 0;
  }
  if (call.flags.on("serf-names")) throw new UsageError("-serf-names requires -format=prometheus");
  const format = parseFormat(wanted);
  const stats = await withAgent(call, FAILING, (client) => client.stats());
  const groups = Object.entries(sorted(stats)).map(([name, group]) => [name, sorted(group)] as const);
  if (format === "json") {
    call.io.out(json(Object.fromEntries(groups)));
    return 0;
  }
  for (const [name, group] of groups) {
    const lines = Object.entries(group).map(([key, value]) => `\t${printable(key)} = ${printable(value)}\n`);
    call.io.out(`${printable(name)}:\n${lines.join("")}`);
  }
  return 0;
}

/**
 * Leaves out the metrics of the agent's process. node_exporter has metrics with these names itself: it ignores such metrics in a text
 * file and logs an error at each scrape.
 */
function withoutProcess(text: string): string {
  return text.replace(/^(# (HELP|TYPE) )?process_.*\n/gm, "");
}
