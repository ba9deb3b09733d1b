/** The leak check itself: it sees each kind of table under the name of its owner, and its limits equal the source's. */
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { RpcConnection } from "@hearsay/agent/rpc/client/connection";
import { encode } from "@hearsay/agent/rpc/messages/messages";
import { Fifo, MemberState, NameMap, NameTable, RateLimiter } from "@hearsay/core";
import { OwnList } from "@hearsay/features/channels/protocol/peers/own-list";
import { Departures } from "@hearsay/fleet/aggregates/protocol/departures";
import { ZoneReport } from "@hearsay/fleet/levels/protocol/zone-report";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { AsyncQueue } from "@hearsay/node/events/async-queue";
import type { SerfMember } from "@hearsay/serf";
import { describe, expect, it } from "vitest";
import { Tombstones } from "../../packages/core/src/claims/tombstones.ts";
import { MessageQueue } from "../../packages/core/src/context/message-queue.ts";
import type { Shared } from "../../packages/core/src/context/shared.ts";
import { Checks } from "../../packages/core/src/suspicion/checks.ts";
import { exceededLimits, limitedTables, tableSizes } from "../table-sizes.ts";

function times(count: number, work: (i: number) => unknown): void {
  for (let i = 0; i < count; i++) work(i);
}

class Owner {
  readonly #list: number[] = [];
  readonly #set = new Set<number>();
  readonly #byKey = new Map([[[0], 0]]);
  readonly #dictionary: Record<string, number> = {};
  readonly #queue = new Fifo<number>();
  readonly #queues = new Map([["a", new Fifo<number>()]]);
  readonly #awaited = new AsyncQueue<number>((item) => item);
  readonly #messages = new MessageQueue(() => {});
  readonly #byName = new NameMap<number[]>(new NameTable());

  add(i: number): void {
    this.#list.push(i);
    this.#set.add(i);
    for (const key of this.#byKey.keys()) key[i] = i;
    this.#dictionary[`key ${i}`] = i;
    this.#queue.push(i);
    this.#queues.get("a")!.push(i);
    this.#awaited.push(i);
    this.#messages.queue(new Uint8Array(1), i);
    this.#byName.set(`name ${i}`, [i]);
  }
}

it("counts each kind of table under its owner's field, and exempts none of them", () => {
  const owner = new Owner();
  times(5, (i) => owner.add(i));
  const sizes = tableSizes(owner, (value) => value instanceof NameTable);
  const grown = [...sizes].filter(([name, size]) => size === 5 && !limitedTables.has(name));
  expect(grown.map(([name]) => name).sort()).toEqual([
    "Owner.#awaited",
    "Owner.#byKey[]",
    "Owner.#byName",
    "Owner.#byName[]",
    "Owner.#dictionary: fields",
    "Owner.#list",
    "Owner.#messages",
    "Owner.#queue",
    "Owner.#queues[]",
    "Owner.#set",
  ]);
});

it("counts the items of a queue apart from its unused slots", () => {
  const queue = new Fifo<number>();
  times(10, (i) => queue.push(i));
  times(7, () => queue.shift());
  expect(Object.fromEntries(tableSizes({ queue }))).toMatchObject({ ".queue": 3, "Fifo: unused slots": 7 });
});

it("reports a limited table if one instance exceeds the limit", () => {
  const limiters = [1000, 1000, 1001].map((causes) => {
    const limiter = new RateLimiter(1, causes);
    times(causes, (i) => limiter.take(`cause ${i}`, 0));
    return limiter;
  });
  expect(exceededLimits(tableSizes(limiters.slice(0, 2)))).toEqual([]);
  expect(exceededLimits(tableSizes(limiters))).toEqual(["RateLimiter.#causes has 1001 entries, but its limit is 1000"]);
});

/** The other limited tables are filled by the tests beside their classes. */
describe("a table reaches its limit and does not pass it", () => {
  async function expectLimit(table: string, owner: object, add: (i: number) => unknown): Promise<void> {
    const limit = limitedTables.get(table)!;
    for (let i = 0; i < limit; i++) await add(i);
    expect(tableSizes(owner).get(table)).toBe(limit);
    await add(limit);
    expect(tableSizes(owner).get(table)).toBeLessThanOrEqual(limit);
  }

  it("the unused slots of a queue that is never empty", async () => {
    const queue = new Fifo<number>();
    queue.push(0);
    await expectLimit("Fifo: unused slots", queue, (i) => {
      queue.push(i);
      queue.shift();
    });
  });

  it("the unused slots of a queue of messages", async () => {
    const queue = new MessageQueue(() => {});
    await expectLimit("MessageQueue: unused slots", queue, (i) => {
      queue.queue(new Uint8Array(1), i);
      queue.prune(0);
    });
  });

  it("the causes of reports", async () => {
    const limiter = new RateLimiter(1);
    await expectLimit("RateLimiter.#causes", limiter, (i) => limiter.take(`cause ${i}`, 0));
  });

  it.each(["Checks.#checks", "Checks.#names"])("%s", async (table) => {
    let seqNo = 0;
    const members = { get: () => ({ vsn: [] }) };
    const shared = { now: 0, options: {}, members, nextSeqNo: () => seqNo++, pingOf: () => ({}), send() {} };
    const checks = new Checks(shared as unknown as Shared, { stepMs: 0 } as never);
    await expectLimit(table, checks, (i) => checks.ping(`member ${i}`));
  });

  it("the tombstones of leaves", async () => {
    const tombstones = new Tombstones({ now: 0 } as Shared);
    const leave = { incarnation: 1, state: MemberState.left, vsn: new Uint8Array(10) };
    await expectLimit("Tombstones.#byName", tombstones, (i) =>
      tombstones.add({ ...leave, name: `member ${i}` } as never),
    );
  });

  it("the changes of two subscriptions", async () => {
    const list = new OwnList();
    await expectLimit("OwnList.#log", list, (i) => {
      list.set(`channel ${i % 2}`, i);
      list.compact(list.latest);
    });
  });

  it("the departures from aggregates", async () => {
    const departures = new Departures();
    await expectLimit("Departures.#times", departures, (i) => departures.add(i));
  });

  it("the failures of a zone", async () => {
    const report = new ZoneReport({ scope: { wallAt: () => 0 } } as unknown as ExtendedSerf, "eu");
    await expectLimit("ZoneReport.#failures", report, (i) => report.onFailed({ name: `member ${i}` } as SerfMember, 0));
  });

  it.each(["RpcConnection.#feeds", "RpcConnection.#stopped"])("%s", async (table) => {
    const socket = Object.assign(new EventEmitter(), { isPaused: () => false, resume() {}, write() {}, destroy() {} });
    const connection = new RpcConnection(socket as unknown as Socket, 60_000);
    const answer = (Seq: number) => socket.emit("data", encode({ Error: "", Seq }));
    await expectLimit(table, connection, async (i) => {
      const opening = connection.open({ command: "stream" }, (bytes) => bytes);
      answer(2 * i);
      await (await opening).return();
      answer(2 * i + 1);
    });
    connection.close();
  });
});
