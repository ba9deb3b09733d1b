/** Tests the choice between the pool of the zone and that of the bridges. */
import { randomBytes } from "node:crypto";
import { realDisk } from "@hearsay/node/disk/disk";
import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { MemberNetwork } from "./member-network.ts";

/** A pool in which these members can be asked. */
function fakePool(names: readonly string[], isReceiving = false) {
  const asked: string[] = [];
  const machine = {
    name: "me",
    run: <T>(_now: number, command: () => T) => command(),
    scope: {
      peers: { living: () => names },
      connections: { isReceiving: () => isReceiving },
      zone: { has: (name: string) => !name.includes(".") },
      get: () => ({
        request: (name: string) => (names.includes(name) ? asked.push(name) : undefined),
        answer: (id: number, _head: unknown, _data: unknown, done: () => void) => {
          asked.push(`answer ${id}`);
          if (id > 0) done();
        },
      }),
    },
  };
  return { machine: machine as never, asked, run: <T>(command: (now: number) => T) => command(0) };
}

function stand(bridges: ReturnType<typeof fakePool> | undefined) {
  const time = new FakeTime();
  const zone = fakePool(["a", "b"]);
  const commands = { closed: false, run: zone.run };
  const network = new MemberNetwork({
    machine: zone.machine,
    commands: commands as never,
    platform: { disk: realDisk, randomBytes, scheduler: { time }, newRng: () => ({ uint32: () => 5 }) } as never,
    state: { reservedEntries: () => [{ key: "x" }], wide: undefined } as never,
    signer: undefined,
    logger: undefined,
    bridges: () => bridges,
    isNeeded: () => false,
  });
  /** Sends a request. Its reply is added to `replies`. */
  const replies: string[] = [];
  const ask = (member: string) => {
    void network.request(member, new Uint8Array(1), 1000).then((body) => replies.push(`${member}: ${body?.[0]}`));
  };
  const setBridges = (pool: typeof bridges) => void (bridges = pool);
  return { ask, commands, setBridges, network, replies, time, zone };
}

test("members of the zone are asked first, and bridges of other zones as a bridge", async () => {
  const bridges = fakePool(["a", "c.us"]);
  const { ask, network, replies, time, zone } = stand(bridges);
  expect([network.servers(), network.remote()]).toEqual([
    ["a", "b", "a", "c.us"],
    ["a", "c.us"],
  ]);
  expect(["a", "b", "c.us"].map((name) => network.isNear(name))).toEqual([false, true, false]);
  for (const name of ["b", "c.us", "unknown"]) ask(name);
  await turns();
  expect([zone.asked, bridges.asked, replies]).toEqual([["b"], ["c.us"], ["unknown: undefined"]]);
  // Both pools count their requests from 1.
  network.onReply({ type: "file-reply", id: 1, body: Uint8Array.of(3) } as never, bridges);
  network.onReply({ type: "file-reply", id: 1, body: Uint8Array.of(4) } as never);
  network.onReply({ type: "file-reply", id: 1, body: Uint8Array.of(5) } as never);
  await turns();
  expect(replies.slice(1)).toEqual(["c.us: 3", "b: 4"]);
  expect(time.set).toBe(1);
});

test("a request to another zone ends without a reply if the pool of the bridges has closed", async () => {
  const { ask, replies, time } = stand(fakePool(["c.us"]));
  ask("c.us");
  time.advance(2999);
  await turns();
  expect(replies).toEqual([]);
  time.advance(1);
  await turns();
  expect(replies).toEqual(["c.us: undefined"]);
});

test("a request to another zone lasts while its bytes arrive, but not beyond its pool of bridges", async () => {
  const { ask, replies, setBridges, time } = stand(fakePool(["c.us"], true));
  ask("c.us");
  time.advance(9000);
  await turns();
  expect(replies).toEqual([]);
  setBridges(fakePool(["c.us"], true));
  time.advance(3000);
  await turns();
  expect(replies).toEqual(["c.us: undefined"]);
});

test("`close` ends all requests with their timers, and later ones at once", async () => {
  const { ask, network, replies, time, zone } = stand(fakePool(["c.us"]));
  ask("a");
  ask("c.us");
  expect(time.timers).toHaveLength(1);
  network.close();
  expect(time.timers).toEqual([]);
  ask("b");
  await network.replyTo(1)(undefined, new Uint8Array(0));
  await turns();
  expect([replies, zone.asked]).toEqual([["a: undefined", "c.us: undefined", "b: undefined"], ["a"]]);
});

test("a closed node sends neither requests nor answers", async () => {
  const { ask, commands, network, replies, zone } = stand(undefined);
  await network.replyTo(1)(undefined, new Uint8Array(0));
  commands.closed = true;
  await network.replyTo(2)(undefined, new Uint8Array(0));
  ask("a");
  await turns();
  expect([replies, zone.asked]).toEqual([["a: undefined"], ["answer 1"]]);
});

test("an answer whose end is never reported ends at a time limit among bridges, and at `close`", async () => {
  const bridges = fakePool(["c.us"]);
  const { network, time } = stand(bridges);
  const ended: string[] = [];
  void network
    .replyTo(-1)(undefined, new Uint8Array(1))
    .then(() => ended.push("zone"));
  const send = network.replyTo(-1, bridges);
  void send(undefined, new Uint8Array(1)).then(() => ended.push("bridges"));
  time.advance(60_000);
  await turns();
  expect(ended).toEqual(["bridges"]);
  network.close();
  await turns();
  expect(ended).toEqual(["bridges", "zone"]);
});
