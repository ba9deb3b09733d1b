/** The operations of channels: publishing a message, and the stream of messages. */
import {
  afterEvent,
  type Context,
  eventStream,
  missedEvent,
  type OperationTable,
  operation,
  recordStream,
} from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import * as s from "@hearsay/agent/operations/shape";
import { sentValue, value } from "@hearsay/agent/operations/values";
import { stateErrors } from "../state/operations.ts";
import { ChannelUses } from "./agent/channel-uses.ts";
import type { ChannelApi, SavedPosition } from "./node/channel-api.ts";

/** Time limit of both commands: ms. They wait for other members, and end when a silent one is declared failed. */
const limitMs = 300_000;
/**
 * The id of an event is the position after its message, which has an entry for each sender. Up to this length every message has an id.
 * Longer ids are left out of some messages, so that they take at most half of the stream: characters.
 */
const SHORT_ID = 2048;

const name = { ...s.text(), rpcName: "Channel" };
const scope = s.scope(
  ["zone", "region", "all"],
  "`zone`: a channel of the agent's pool. `region`: one of all zones in its region. `all`: one of all zones.",
);

const messageFields = {
  from: s.text("The member that has published the message."),
  seq: s.whole("Sequence number of the message. Each process of a sender counts from 1."),
  value,
};
/** `generation`, `index` and `seq` are the sender's entry in the position after the message. */
const record = s.struct({
  ...messageFields,
  missed: s.whole(),
  restarted: s.flag(),
  generation: s.whole(),
  index: s.whole(),
  forgotten: s.optional(s.list(s.text(), "The senders that the position has lost since the previous record.")),
  starts: s.optional(s.text("The first record of a new subscription has its position, as JSON.")),
});
export type ChannelRecord = s.ReadOf<typeof record>;
const event = s.struct({
  ...messageFields,
  restarted: s.optional({ ...s.flag("The first message of a new process of the sender."), type: { kind: "true" } }),
});

const idOf = (position: SavedPosition) => Buffer.from(JSON.stringify(position)).toString("base64url");

/** The subscription checks the content of a position. */
function positionIn(json: string | undefined): { readonly position?: SavedPosition } {
  try {
    return json === undefined ? {} : { position: JSON.parse(json) as SavedPosition };
  } catch {
    const problem = "the id is not a valid channel message id";
    throw new Refusal(400, "BAD_REQUEST", problem, "The position is not valid JSON");
  }
}

export const CHANNEL_OPERATIONS = {
  statuses: { CHANNEL_FULL: 503 },
  rpcErrors: () => stateErrors("zone"),
  operations: {
    list: operation({
      output: s.struct({
        channels: s.list(
          s.struct({
            name: s.text(),
            scope: s.choice(["zone", "region", "all"]),
            listeners: s.whole("Clients that listen now."),
            published: s.whole("Messages that clients have published."),
            delivered: s.whole("Messages passed to clients, counted once for each listener."),
          }),
        ),
      }),
      http: {
        route: "GET /v1/channels",
        summary: "The channels that clients of this agent have used since its start.",
      },
      run: ({ service }) => ({ channels: service(ChannelUses).list() }),
    }),
    /** Answers when all members know of the subscription. A slow client costs no memory: the subscription is a position in a log. */
    listen: recordStream({
      input: { name, position: s.optional(s.text()), scope },
      record,
      rpc: { command: "channel-listen", limitMs },
      async open({ node, signal, service }: Context<ChannelApi>, { name, position, scope }) {
        const start = positionIn(position || undefined);
        const subscription = node.channel(name, { scope }).subscribe({ signal, ...start });
        await subscription.ready;
        let known = Object.keys(start.position ?? {});
        let isFirst = start.position === undefined;
        return (async function* () {
          for await (const message of service(ChannelUses).counted(name, scope, subscription)) {
            const { position } = subscription;
            const [generation, index] = position[message.from]!;
            const forgotten = known.filter((sender) => !Object.hasOwn(position, sender));
            known = Object.keys(position);
            const starts = isFirst ? JSON.stringify(position) : undefined;
            isFirst = false;
            yield { ...message, generation, index, forgotten: forgotten.length > 0 ? forgotten : undefined, starts };
          }
        })();
      },
    }),
    events: eventStream({
      input: { name, after: afterEvent, scope },
      events: { message: event, missed: missedEvent },
      http: {
        route: "GET /v1/channels/{name}",
        summary:
          "Streams each message of a channel once, in per-sender order. Opens when all members know of the subscriber.",
      },
      async stream({ node, signal, service }: Context<ChannelApi>, { name, after, scope }, events, id = after) {
        const start = positionIn(id && Buffer.from(id, "base64url").toString());
        const subscription = node.channel(name, { scope }).subscribe({ signal, ...start });
        await subscription.ready;
        events.position = () => idOf(subscription.position);
        events.open();
        let idLength = 0;
        let sinceId = 0;
        const messages = service(ChannelUses).counted(name, scope, subscription);
        for await (const { from, seq, value, missed, restarted } of messages) {
          if (missed > 0)
            await events.send("missed", { reason: `${missed} messages from ${from}: no member retains them` });
          const data = JSON.stringify(event.json({ from, seq, value, restarted: restarted || undefined }));
          sinceId += data.length;
          const messageId = idLength > SHORT_ID && sinceId < idLength ? undefined : idOf(subscription.position);
          if (messageId !== undefined) [idLength, sinceId] = [messageId.length, 0];
          await events.send("message", data, messageId);
        }
      },
    }),
    publish: operation({
      input: { name, value: sentValue, scope },
      rpc: { command: "channel-publish", limitMs },
      http: {
        route: "POST /v1/channels/{name}",
        summary: "Publishes a message. Responds once a remote subscriber has it, or if no other member subscribes.",
        hasScopeInBody: true,
      },
      async run({ node, signal, service }: Context<ChannelApi>, { name, value, scope }) {
        await node.channel(name, { scope }).publish(value, { signal });
        service(ChannelUses).of(name, scope).published++;
      },
    }),
  },
} satisfies OperationTable;
