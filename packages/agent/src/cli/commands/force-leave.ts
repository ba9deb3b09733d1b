/** `hearsay force-leave`: changes the status of a failed member to left. */
import { suggestion } from "../argv.ts";
import { withAgent } from "../client/rpc-connection.ts";
import { printable } from "../output.ts";
import type { Call } from "../spec.ts";

export async function run(call: Call): Promise<number> {
  const { flags, args, io } = call;
  const name = args[0]!;
  await withAgent(call, "Error force leaving", async (client) => {
    const names = (await client.members()).map((member) => member.name);
    await client.forceLeave(name, { prune: flags.on("prune") });
    if (names.includes(name)) return;
    const meant = printable(suggestion(name, names)) || ".";
    io.err(`Warning: unknown member "${printable(name)}"${meant} The message was sent anyway.\n`);
  });
  return 0;
}
