/** `hearsay demo`: runs five real agents on this machine and repeatedly kills one of them. */

import { type Call, CommandError } from "@hearsay/agent/cli/spec";
import { LineView } from "./demo/lines.ts";
import { DemoPool } from "./demo/pool.ts";
import { DemoError, runScenario } from "./demo/scenario.ts";
import { ScreenView } from "./demo/screen.ts";
import { LabServer } from "./lab-server.ts";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export async function run({ flags, io }: Call): Promise<number> {
  const once = flags.on("once");
  const isLive = !flags.on("lines") && process.stdout.isTTY && io.env.TERM !== "dumb";
  const ending = new AbortController();
  const pool = new DemoPool(["alice", "bob", "carol", "dave", "erin"], process.argv[1]!);
  using lab = await LabServer.open(0);
  const view = isLive ? new ScreenView(pool, lab.url, process.stdout) : new LineView(pool, lab.url, io.out);
  // The live view says this in its last row.
  if (!once && !isLive) view.say("The demo repeats until Ctrl-C. With -once, it ends after one round.");

  // However this process ends, restore the terminal and stop all agents.
  const cleanUp = () => {
    view.close();
    pool.killAll();
  };
  const onSignal = () => (ending.signal.aborted ? process.exit(1) : ending.abort());
  process.on("exit", cleanUp);
  for (const signal of SIGNALS) process.on(signal, onSignal);
  try {
    await runScenario({ pool, view, signal: ending.signal }, once);
    view.end();
    return 0;
  } catch (error) {
    view.end();
    if (ending.signal.aborted) return once ? 130 : 0;
    if (error instanceof DemoError) throw new CommandError(`the demo failed: ${error.message}`);
    throw error;
  } finally {
    await pool.close();
    for (const signal of SIGNALS) process.off(signal, onSignal);
    process.off("exit", cleanUp);
  }
}
