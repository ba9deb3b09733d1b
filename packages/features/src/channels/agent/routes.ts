/** Routes for channels: publishing a message, and the stream of messages. */

import { described, integer, text } from "@hearsay/agent/http/base/describe";
import { stateValue, valueEntries, valueJson } from "@hearsay/agent/http/base/json";
import { afterParameter, missedSchema } from "@hearsay/agent/http/base/parameters";
import { HttpProblem } from "@hearsay/agent/http/base/problem";
import { emptyRoute, type Route, streamRoute } from "@hearsay/agent/http/base/route";
import type { SavedPosition } from "@hearsay/node";
import * as v from "valibot";

/**
 * The id of a message is the position after it, which has an entry for each sender. Up to this length every message has an id.
 * Longer ids are left out of some messages, so that they take at most half of the stream: characters.
 */
const SHORT_ID = 2048;

const scope = v.optional(
  described(
    "`zone`: a channel of the agent's pool. `region`: one of all zones in its region. `all`: one of all zones.",
    v.picklist(["zone", "region", "all"]),
  ),
  "zone",
);

function idOf(position: SavedPosition): string {
  return Buffer.from(JSON.stringify(position)).toString("base64url");
}

function positionOf(id: string): SavedPosition {
  try {
    return JSON.parse(Buffer.from(id, "base64url").toString()) as SavedPosition;
  } catch {
    throw new HttpProblem(400, "BAD_REQUEST", "the id is not one of a message of a channel");
  }
}

export const CHANNEL_ROUTES: readonly Route[] = [
  streamRoute({
    method: "GET",
    path: "/v1/channels/{name}",
    summary:
      "Messages of a channel, once and in the order of each sender. Answers when all members know of the subscription.",
    asksMembers: true,
    query: v.object({ after: afterParameter, scope }),
    events: {
      message: v.object({
        from: text("The member that has published the message."),
        seq: integer("Number of the message among those of this process of the sender, from 1."),
        ...valueEntries,
        restarted: v.optional(described("The first message of a new process of the sender.", v.literal(true))),
      }),
      missed: missedSchema,
    },
    async stream({ host: { node }, params: { name = "" }, query, lastEventId, signal }, stream) {
      const id = lastEventId ?? query.after;
      const subscription = node
        .channel(name, { scope: query.scope })
        .subscribe({ signal, ...(id === undefined ? {} : { position: positionOf(id) }) });
      await subscription.ready;
      stream.position = () => idOf(subscription.position);
      stream.open();
      let idLength = 0;
      let sinceId = 0;
      for await (const { from, seq, value, missed, restarted } of subscription) {
        if (missed > 0) await stream.send("missed", { reason: `${missed} messages of ${from}: no member keeps them` });
        const data = JSON.stringify({ from, seq, ...valueJson(value), ...(restarted && { restarted }) });
        sinceId += data.length;
        if (idLength > SHORT_ID && sinceId < idLength) {
          await stream.send("message", data);
          continue;
        }
        const messageId = idOf(subscription.position);
        idLength = messageId.length;
        sinceId = 0;
        await stream.send("message", data, messageId);
      }
    },
  }),
  emptyRoute({
    method: "POST",
    path: "/v1/channels/{name}",
    summary: "Publishes a message. Answers when a subscriber on another member has it, or when there is none.",
    body: v.strictObject({ ...valueEntries, scope }),
    async run({ host: { node }, params: { name = "" }, body: { scope: to, ...value }, signal }) {
      await node.channel(name, { scope: to }).publish(stateValue(value), { signal });
    },
  }),
];
