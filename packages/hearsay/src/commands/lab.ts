/** `hearsay lab`: serves the page with the simulator until a signal. */

import { Signals } from "@hearsay/agent/cli/signals";
import { type Call, CommandError, UsageError } from "@hearsay/agent/cli/spec";
import { LAB_PORT } from "./lab-port.ts";
import { LabServer } from "./lab-server.ts";

export async function run({ flags, io }: Call): Promise<number> {
  const port = portOf(flags.text("port"));
  using lab = await LabServer.open(port).catch(({ code, message }: NodeJS.ErrnoException) => {
    if (code !== "EADDRINUSE") throw new CommandError(`Failed to serve the lab on port ${port}: ${message}`);
    throw new CommandError(`Port ${port} is in use; choose another with -port, or pass -port=0 to pick a free port`);
  });
  using signals = new Signals();
  io.out(`The lab is at ${lab.url} until Ctrl-C.\n`);
  await signals.next();
  return 0;
}

function portOf(text: string | undefined): number {
  if (text === undefined) return LAB_PORT;
  const port = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
  if (port <= 65_535) return port;
  throw new UsageError(`-port must be an integer from 0 to 65535, received "${text}"`);
}
