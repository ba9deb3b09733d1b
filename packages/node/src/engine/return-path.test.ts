import { addressText } from "@hearsay/core";
import { expect, test } from "vitest";
import { turns } from "../testing/fake-machine.ts";
import { FakeTime } from "../testing/fake-time.ts";
import { type ReturnPathHost, reachedAddress } from "./return-path.ts";

const [advertised, other] = ["172.17.0.1", "203.0.113.1"];

/** The delay of the ack of the nth ping for an address: ms. Undefined: the ack is lost. */
type Delay = (address: string, nth: number) => number | undefined;

test.each<[string, Delay, string | undefined]>([
  ["reaches both addresses", () => 1, advertised],
  ["reaches only the other address", (address) => (address === other ? 1 : undefined), other],
  ["has a slower path to the advertised address", (address) => (address === other ? 1 : 1100), advertised],
  ["is slow, and reaches both addresses", () => 1500, advertised],
  ["is slow, and reaches only the other address", (address) => (address === other ? 1500 : undefined), other],
  [
    "loses three acks for the advertised address",
    (address, nth) => (address === other || nth > 2 ? 1 : undefined),
    advertised,
  ],
  ["loses most acks", (address, nth) => (address === other && nth < 3 ? 1 : undefined), undefined],
  ["is silent", () => undefined, undefined],
])("a peer that %s", async (_, delay, expected) => {
  const time = new FakeTime();
  const open = new Map<number, number>();
  const host: ReturnPathHost = {
    swim: {
      pingFrom({ addr, seqNo, onAck }) {
        const nth = open.get(seqNo) ?? 0;
        open.set(seqNo, nth + 1);
        const ms = delay(addressText(addr), nth);
        // A copy over TCP proves no address.
        onAck(null, { ...peer.endpoint, isCopy: true });
        if (ms !== undefined) time.setTimer(() => open.has(seqNo) && onAck(null), ms);
      },
      forgetPing: (seqNo) => void open.delete(seqNo),
    },
    probeTimeoutMs: 500,
    time,
    signal: new AbortController().signal,
    run: (command) => command(time.now()),
  };
  let result: unknown = "open";
  const peer = { name: "", endpoint: { address: "203.0.113.2", port: 7946 } };
  void reachedAddress(host, peer, advertised, other).then((address) => (result = address));
  for (let ms = 0; ms < 4000; ms += 25) {
    time.advance(25);
    await turns();
  }
  expect([result, open.size]).toEqual([expected, 0]);
});
