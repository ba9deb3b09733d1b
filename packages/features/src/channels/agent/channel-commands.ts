/**
 * `channel-publish` and `channel-listen`: messages to all subscribers of a channel. With `-region` and `-all`, the channel is one of
 * several zones; an agent that knows no such channels refuses these commands. Serf has none of them.
 */

import type { Answer } from "@hearsay/agent/rpc/answer";
import type { Command, CommandContext } from "@hearsay/agent/rpc/command";
import { STATE_ERRORS, serfText } from "@hearsay/agent/rpc/errors";
import type { SavedPosition, Scope } from "@hearsay/node";
import { readSent, STATE_WORDS } from "../../state/agent/state-commands.ts";
import { type ChannelRequest, channelRecordBody, decodeChannelRequest } from "./channel-messages.ts";

type Run = (session: CommandContext, request: ChannelRequest, scope: Scope, seq: bigint) => Promise<Answer>;

export const CHANNEL_COMMANDS: readonly (readonly [string, Command])[] = [
  ["channel-publish", command(publish, "zone")],
  ["channel-publish-region", command(publish, "region")],
  ["channel-publish-all", command(publish, "all")],
  ["channel-listen", command(listen, "zone")],
  ["channel-listen-region", command(listen, "region")],
  ["channel-listen-all", command(listen, "all")],
];

function command(run: Run, scope: Scope): Command {
  return {
    hasBody: true,
    async run(session, body, seq) {
      const request = decodeChannelRequest(body);
      try {
        return await run(session, request, scope, seq);
      } catch (error) {
        return { error: serfText(error, STATE_WORDS) };
      }
    },
  };
}

async function publish(session: CommandContext, request: ChannelRequest, scope: Scope): Promise<Answer> {
  const { host, gone } = session;
  const value = readSent(request);
  if (value === undefined) return { error: STATE_ERRORS.badValue };
  await host.node.channel(request.channel, { scope }).publish(value, { signal: gone });
  return {};
}

/**
 * Answers when all members know of the subscription. A slow client costs no memory: the subscription is a position in a log.
 */
async function listen(session: CommandContext, request: ChannelRequest, scope: Scope, seq: bigint): Promise<Answer> {
  const { host, streams, watches } = session;
  if (streams.has(seq) || watches.has(seq)) return { error: STATE_ERRORS.watchExists };
  const subscription = host.node.channel(request.channel, { scope }).subscribe(readPosition(request.position));
  const answer = watches.open(
    seq,
    (signal) => {
      signal.addEventListener("abort", () => subscription.close(), { once: true });
      return subscription;
    },
    (message) => channelRecordBody(message, subscription.position[message.from]!),
  );
  try {
    if (answer.error === undefined) await subscription.ready;
    else subscription.close();
    return answer;
  } catch (error) {
    watches.stop(seq);
    throw error;
  }
}

/** The subscription checks the content. */
function readPosition(text: string): { readonly position?: SavedPosition } {
  if (text === "") return {};
  try {
    return { position: JSON.parse(text) as SavedPosition };
  } catch {
    throw new Error(STATE_ERRORS.badPosition);
  }
}
