/** `hearsay channel listen`: prints each message of a channel on a line, until Ctrl-C. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { Interruption } from "@hearsay/agent/cli/interruption";
import { jsonLine, parseFormat, printable } from "@hearsay/agent/cli/output";
import { scopeOf } from "@hearsay/agent/cli/scope";
import { type Call, CommandError, type Io } from "@hearsay/agent/cli/spec";
import { cut, jsonValue, named, valueText } from "@hearsay/agent/cli/value-text";
import { MAX_SENT_VALUE_BYTES } from "@hearsay/agent/operations/values";
import type { RpcError } from "@hearsay/agent/rpc/client/rpc-error";
import { CHANNEL_OPERATIONS, type ChannelRecord } from "../operations.ts";
import { PositionFile } from "./position-file.ts";
import { noChannels } from "./publish.ts";

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const [name] = call.args as [string];
  const format = parseFormat(flags.text("format"));
  const scope = scopeOf(flags.text("scope"));
  const path = flags.text("position");
  const file = path === undefined ? undefined : await PositionFile.open(path);
  return await withHearsayAgent(call, `Error listening to ${named(name)}`, noChannels(scope), async (client) => {
    using interruption = new Interruption();
    const { signal } = interruption;
    let started = false;
    const isNew = await file?.begin();
    const members = async () => (await client.members()).map((member) => member.name);
    const removed = await file?.shorten(MAX_SENT_VALUE_BYTES, members);
    if (removed) io.err(`${path} has too many senders: dropped the ${removed} least recently active\n`);
    try {
      const position = file && !isNew ? JSON.stringify(file.position) : undefined;
      const messages = await client.of(CHANNEL_OPERATIONS).listen({ name, position, scope }, { signal });
      started = true;
      for await (const message of messages) {
        if (format === "json") io.out(jsonLine(jsonMessage(message)));
        else show(io, message);
        if (message.starts) file?.add(JSON.parse(message.starts));
        await file?.save(message.from, [message.generation, message.index, message.seq], message.forgotten);
      }
    } catch (error) {
      // Ctrl-C is the normal end.
      if (signal.aborted) return 0;
      if (!started || (error as RpcError).code !== "CLOSED") throw error;
    }
    throw new CommandError("The subscription ended because the agent left the pool, was stopped, or crashed");
  });
}

function show(io: Io, { from, value, missed, restarted }: ChannelRecord): void {
  if (restarted) io.err(`${printable(from)} has restarted\n`);
  if (missed > 0) {
    const [messages, were] = missed === 1 ? ["message", "was"] : ["messages", "were"];
    io.err(`${missed} earlier ${messages} from ${printable(from)} ${were} missed: no longer retained by any member\n`);
  }
  io.out(`${cut(`${printable(from)}  ${valueText(value)}`, io.columns)}\n`);
}

function jsonMessage({ from, seq, value, missed, restarted }: ChannelRecord): unknown {
  return { from, seq, ...jsonValue(value), missed, restarted };
}
