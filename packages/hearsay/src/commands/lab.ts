/** `hearsay lab`: serves the page with the simulator until a signal. */

import { Signals } from "@hearsay/agent/cli/signals";
import type { Call } from "@hearsay/agent/cli/spec";
import { LAB_PORT } from "./lab-port.ts";
import { LabServer } from "./lab-server.ts";
import { listenFailure, portOf } from "./page-port.ts";

export async function run({ flags, io }: Call): Promise<number> {
  const port = portOf(flags.text("port"), LAB_PORT);
  using lab = await LabServer.open(port).catch(listenFailure("lab", port));
  using signals = new Signals();
  io.out(`The lab is at ${lab.url} until Ctrl-C.\n`);
  await signals.next();
  return 0;
}
