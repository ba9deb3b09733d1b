/** The simulator has no fast path for keepalives, so this file tests its rule. */
import { Lateness, Rng } from "@hearsay/core";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { type CapablePeer, CapablePeers } from "@hearsay/mesh/peers/capable-peers";
import { OwnZone } from "@hearsay/mesh/peers/own-zone";
import { expect, test } from "vitest";
import { encodeHostMessage } from "./host-messages.ts";
import { HostWatch } from "./host-watch.ts";

test("the keepalive of a reported host leaves the fast path, and counts as an answer", () => {
  const reported = new Set<string>();
  const watch = new HostWatch(
    {
      name: "me",
      rng: new Rng(1),
      peers: new CapablePeers(),
      zone: new OwnZone("me", {}),
      isReported: (name) => reported.has(name),
      onAnswer: (name) => reported.delete(name),
      hasStream: () => true,
      send() {},
      onWatchedChanged() {},
      onAccepted() {},
      onSilent() {},
    },
    { graceMs: 500, lateness: new Lateness(), address: () => "10.0.0.1", connect: () => () => {} },
  );
  const endpoint = { address: "10.0.0.2", port: 7946 };
  const peer = { name: "x", endpoint, alive: true, can: Capability.hosts } as CapablePeer;
  const keepalive = encodeHostMessage("keepalive", 500, 750);
  watch.handleMessage(peer, keepalive, 100);
  watch.handleMessage(peer, encodeHostMessage("ack", 100), 101);
  expect(watch.handleRoutine("x", keepalive, 850)).toBe(true);

  reported.add("x");
  expect(watch.handleRoutine("x", keepalive, 1600)).toBe(false);
  watch.handleMessage(peer, keepalive, 1600);
  expect([...reported]).toEqual([]);
});
