import { profiles, type Swim } from "@hearsay/core";
import { Reader } from "@hearsay/wire";
import { expect, test } from "vitest";
import { Broadcasts, Queue } from "./broadcasts.ts";
import { readUserEvent } from "./decode.ts";
import { encodeUserEvent } from "./encode.ts";

test("the end of each isolation dates the queued events, and no event that has been sent", () => {
  let lastId = 0;
  let dated: unknown[] = [];
  const swim = {
    aliveCount: 1,
    codec: { packetOverhead: () => 0 },
    queueLength: () => 0,
    broadcastUser: () => ++lastId,
    rewriteUserMessages(messages: Map<number, Uint8Array>) {
      dated = [...messages.values()].map((message) => readUserEvent(new Reader(message, 1)));
    },
  };
  const broadcasts = new Broadcasts({
    swim: swim as unknown as Swim,
    config: profiles.lan,
    broadcast: undefined,
    maxQueueDepth: 10,
    onLocal() {},
    onDrop() {},
  });

  for (const isolation of [1, 2, 3]) {
    const start = 60_000 * isolation;
    swim.aliveCount = 1;
    broadcasts.review(start);
    const name = `event ${isolation}`;
    const message = encodeUserEvent({ lTime: isolation, name, payload: new Uint8Array(), coalesce: false });
    const id = broadcasts.send(message, Queue.events, start);

    swim.aliveCount = 2;
    broadcasts.review(start + 5000);
    expect(dated).toMatchObject([{ name, ageMs: 5000 }]);
    broadcasts.end(id);
  }
});
