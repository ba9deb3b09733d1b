/** `hearsay event`: sends a user event to all members. */
import { withHearsayAgent } from "../client/hearsay-agent.ts";
import { scopeOf } from "../scope.ts";
import type { Call } from "../spec.ts";
import { wordBytes } from "../typed-words.ts";

export async function run(call: Call): Promise<number> {
  const { flags, args, io } = call;
  const [name, payload = ""] = args as [string, string?];
  // Unlike other switches, this one is on by default.
  const coalesce = flags.text("coalesce") !== "false";
  const scope = scopeOf(flags.text("scope"));
  await withHearsayAgent(call, "Error sending event", "does not support -scope", (client) =>
    client.event(name, wordBytes(payload), { coalesce, scope }),
  );
  io.out(`Event '${name}' dispatched! Coalescing enabled: ${coalesce}\n`);
  return 0;
}
