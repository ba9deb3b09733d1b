/** A node that changes its own zone: it watches members of the new zone, and sends broadcasts there. */
import { Rng } from "@hearsay/core";
import type { TreeActions } from "@hearsay/features/broadcast-tree/protocol/broadcast-tree";
import type { FailureDetector } from "@hearsay/features/detectors/protocol/crash/crash-detector";
import { expect, test } from "vitest";
import { Extensions } from "./extensions.ts";
import { OwnZone } from "./own-zone.ts";

const zoneOf = (name: string) => name.split("-")[0]!;
const names = ["east", "west"].flatMap((zone) => Array.from({ length: 40 }, (_, i) => `${zone}-${i}`));
const endpointOf = (name: string) => ({ address: name, port: 1 });
const settings = { wallOffsetMs: 0, generation: 1, counterGeneration: 1 };

test("after a move, links and watched members are those of the new zone", () => {
  const zone = new OwnZone("me", { zone: "east" });
  for (const name of names) zone.set({ name, tags: { zone: zoneOf(name) }, status: "alive" });
  const extensions = new Extensions(settings, {
    ...{ name: "me", rng: new Rng(1), maxMessageBytes: 1300, zone, onDrop() {}, onEvent() {}, onSilent() {} },
    failureDetector: {} as FailureDetector,
    treeActions: {
      gossipIntervalMs: 200,
      deliver: () => true,
      sendOutside: () => 0,
      onSent() {},
    } satisfies TreeActions,
  });
  extensions.state.start(0, 1_790_000_000_000);
  for (const name of names) extensions.setPeer({ name, endpoint: endpointOf(name), can: "kt", alive: true }, 0);

  let now = 0;
  /** The zones of the members that get a broadcast, and of those that are watched from now on. */
  const zonesOf = () => {
    now += 10_000;
    extensions.tree!.broadcast(Uint8Array.of(3, now / 10_000), 0, now);
    extensions.tree!.flush(now);
    const receivers: string[] = [];
    for (let packet = extensions.pollPacket(); packet; packet = extensions.pollPacket())
      receivers.push(packet.to.address);
    extensions.crashes!.handleTimeout(now);
    const watched: string[] = [];
    for (let dial = extensions.crashes!.pollDial(); dial; dial = extensions.crashes!.pollDial()) {
      watched.push(dial.to.address);
      extensions.crashes!.onStreamEnd(dial.id, undefined, now);
    }
    return [receivers, watched].map((some) => [...new Set(some.map(zoneOf))].join());
  };
  expect(zonesOf()).toEqual(["east", "east"]);
  zone.set({ name: "me", tags: { zone: "west" }, status: "alive" });
  zone.move({ zone: "west" });
  extensions.onZoneChanged("me", now);
  expect(zonesOf()).toEqual(["west", "west"]);
});
