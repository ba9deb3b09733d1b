/** What a node has stored or still has to send does not change with the objects of its program, or of a message. */
import { Reader, Writer } from "@hearsay/wire";
import { expect, it } from "vitest";
import { readMemberRecord, readUserEvent } from "./model/decode.ts";
import { encodeMemberRecord, encodeQuery } from "./model/encode.ts";
import { SerfType } from "./model/messages.ts";
import { encodeKeyRequest } from "./queries/key-messages.ts";
import { key, ring } from "./testing/ring.ts";
import { Solo } from "./testing/solo.ts";

const query = (name: string, lTime: number, payload: Uint8Array, filters: Uint8Array[] | null = null) =>
  encodeQuery({
    lTime,
    id: 1,
    addr: Uint8Array.of(10, 0, 0, 2),
    port: 7946,
    sourceNode: "n2",
    filters,
    flags: 0,
    relayFactor: 0,
    timeoutNs: 1e9,
    name,
    payload,
  });

it("a user event that waits for its turn", () => {
  const solo = new Solo();
  solo.meet(2);
  solo.clear();
  const payload = new Uint8Array(400);
  for (let i = 1; i <= 30; i++) {
    payload.fill(i);
    solo.serf.userEvent("e", payload, false, 0);
  }
  solo.advance(10_000);
  const sent = solo.distinct(SerfType.userEvent).map((message) => readUserEvent(new Reader(message, 1)).payload![399]);
  expect(sent.sort((a, b) => a! - b!)).toEqual(Array.from({ length: 30 }, (_, i) => i + 1));
});

it("a query that the layer above passes on, after the program has changed its payload", () => {
  const taken: Uint8Array[] = [];
  const solo = new Solo({ broadcast: (message) => taken.push(message) > 0 });
  solo.meet(2);
  const message = query("load", 3, Uint8Array.of(1, 2, 3));
  solo.receive(message);
  for (const event of solo.events) if (event.type === "query") event.payload!.fill(9);
  expect(taken).toEqual([message]);
});

it("an installed key", () => {
  const keyring = ring(1);
  const solo = new Solo({ keyring });
  const message = query("_serf_install-key", 3, encodeKeyRequest(key(2)));
  solo.serf.receive(message, { address: "10.0.0.2", port: 7946 }, 0);
  message.fill(0);
  expect(keyring.keys()).toEqual([key(1), key(2)]);
});

it("the tags by which queries select this node", () => {
  const tags = { role: "first" };
  const solo = new Solo({ tags });
  const selects = (Expr: string, lTime: number) => {
    solo.clear();
    solo.receive(query("load", lTime, new Uint8Array(0), [new Writer().byte(1).value({ Expr, Tag: "role" }).finish()]));
    return solo.events.some(({ type }) => type === "query");
  };
  tags.role = "second";
  expect([selects("first", 3), selects("second", 4)]).toEqual([true, false]);
  solo.act((serf, now) => serf.setTags(tags, now));
  tags.role = "third";
  expect([selects("second", 5), selects("third", 6)]).toEqual([true, false]);
});

it("each field of a member record has its own place", () => {
  const record = {
    name: "n",
    addr: Uint8Array.of(10, 0, 0, 1),
    port: 7000,
    tags: { role: "web" },
    status: 3,
    protocolMin: 1,
    protocolMax: 2,
    protocolCur: 4,
    delegateMin: 5,
    delegateMax: 6,
    delegateCur: 7,
  };
  expect(readMemberRecord(new Reader(encodeMemberRecord(record), 1))).toEqual(record);
});
