/** `hearsay monitor`: prints an agent's log and events as they arrive. */
import type { RpcError } from "../../rpc/client/client.ts";
import { eventText } from "../client/event-text.ts";
import { withAgent } from "../client/rpc-connection.ts";
import { Interruption } from "../interruption.ts";
import { printableText } from "../output.ts";
import { type Call, CommandError } from "../spec.ts";

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const level = flags.text("log-level") ?? "INFO";
  return await withAgent(call, "Error starting monitor", async (client) => {
    using interruption = new Interruption();
    const { signal } = interruption;
    let started = false;
    try {
      const events = show(await client.stream("*", { signal }), (event) => io.out(eventText(event)));
      // Start reading at once: unread records would block the next answer. `events` is awaited below, which reports its error.
      events.catch(() => {});
      const lines = await client.monitor(level, { signal });
      started = true;
      await Promise.all([events, show(lines, (line) => io.out(`${printableText(line)}\n`))]);
    } catch (error) {
      // Ctrl-C is the normal end.
      if (signal.aborted) return 0;
      if (!started || (error as RpcError).code !== "CLOSED") throw error;
    }
    throw new CommandError("The monitor ended because the agent left the pool, was stopped, or crashed");
  });
}

async function show<T>(records: AsyncIterable<T>, notify: (record: T) => void): Promise<void> {
  for await (const record of records) notify(record);
}
