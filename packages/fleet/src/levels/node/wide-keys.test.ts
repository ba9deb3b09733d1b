/** The way of key changes between zones: which bridges are asked, and what happens if they do not answer. */
import { Rng } from "@hearsay/core";
import { closedError } from "@hearsay/node/api/errors";
import type { KeyResult } from "@hearsay/node/api/serf-api";
import { expect, test } from "vitest";
import {
  decodeZoneKeyReply,
  encodeZoneKeyReply,
  encodeZoneKeyRequest,
  type ZoneKeyReply,
  type ZoneKeyRequest,
} from "../protocol/key-messages.ts";
import type { PoolEvent } from "../protocol/types.ts";
import { type KeyPool, WideKeys, type WideKeysOptions } from "./wide-keys.ts";

const counts = { ok: true, error: "", nodes: 1, responses: 1, errors: 0 };
const result: KeyResult = { ...counts, messages: {}, silent: [], keys: {}, primaryKeys: {} };
const encode = (zone: string, operation: ZoneKeyRequest["operation"], token = 0) =>
  encodeZoneKeyRequest({ zone, operation, key: new Uint8Array(0), token });
const listOf = (zone: string) => encode(zone, "list");
const zones: ZoneKeyReply = { type: "zones", zones: [{ zone: "us", problem: "" }] };

/** A pool whose members answer as `answers` says. Undefined: the member closes the stream. "silent": it does not answer. */
class FakePool {
  now = 0;
  readonly asked: string[] = [];
  readonly replies: (ZoneKeyReply | undefined)[] = [];
  readonly answers: Readonly<Record<string, ZoneKeyReply | "silent" | undefined>>;
  keys: WideKeys | undefined;

  constructor(answers: FakePool["answers"], aliveCount = 9) {
    this.answers = answers;
    this.pool = {
      machine: {
        swim: { aliveCount },
        scope: {
          peers: { living: () => Object.keys(answers) },
          find: () => undefined,
          get: () => ({
            request: (name: string) => {
              const id = this.asked.push(name);
              const answer = answers[name];
              const body = answer === undefined || answer === "silent" ? undefined : encodeZoneKeyReply(answer);
              if (answer !== "silent") queueMicrotask(() => this.event({ type: "levels-reply", id, body }));
              return id;
            },
          }),
          answer: (_: number, body: Uint8Array | undefined) => this.replies.push(body && decodeZoneKeyReply(body)),
        },
      },
      run: (command: (now: number) => unknown) => command(this.now),
    } as unknown as KeyPool;
  }

  readonly pool: KeyPool;

  event(event: object): boolean {
    return this.keys!.onEvent(event as PoolEvent, this.pool);
  }
}

/** @param upper undefined: the node is no bridge */
function setUp(lower: FakePool, upper?: FakePool, changes: Partial<WideKeysOptions> = {}) {
  const drops = { malformed: 0 };
  const bridges = Object.keys(upper?.answers ?? {});
  const levels = {
    zone: "eu",
    drops,
    overview: () => undefined,
    likelyBridges: () => Object.keys(lower.answers),
    remoteZones: () => upper && [{ zone: "us", bridges }],
  };
  const keys = new WideKeys({
    levels,
    lower: lower.pool,
    upper: () => upper?.pool,
    isEncrypted: true,
    logger: undefined,
    changeKeys: async () => result,
    requireOpen: () => {},
    newRng: () => new Rng(1),
    time: { now: () => upper?.now ?? 0, setTimer: () => 0, clearTimer: () => {} },
    ...changes,
  } as unknown as WideKeysOptions);
  lower.keys = keys;
  if (upper) upper.keys = keys;
  return { keys, drops };
}

/** Has a member send a request. Undefined: there is no reply yet, or the node closes the stream. */
async function ask(pool: FakePool, body: Uint8Array): Promise<ZoneKeyReply | undefined> {
  expect(pool.event({ type: "levels-request", id: 1, from: "x", body })).toBe(true);
  for (let i = 0; i < 20; i++) await undefined;
  return pool.replies.pop();
}

test("a member asks others until one is a bridge", async () => {
  const lower = new FakePool({ old: undefined, bridge: zones, other: undefined });
  const { keys } = setUp(lower);
  expect((await keys.change("list", undefined, false)).error).toContain("not complete in us");
  expect(lower.asked.slice(0, 2)).toEqual(["old", "bridge"]);
});

test("a bridge asks the next one of another zone, unless the first may still be at work", async () => {
  const upper = new FakePool({
    failed: undefined,
    works: { type: "result", result: { ...result, devices: null } },
    spare: undefined,
  });
  const { keys } = setUp(new FakePool({}), upper);
  expect((await keys.change("list", undefined, false)).ok).toBe(true);
  expect(upper.asked).toEqual(["failed", "works"]);

  const slow = new FakePool({ slow: "silent", spare: { type: "result", result: { ...result, devices: null } } });
  const waiting = setUp(new FakePool({}), slow).keys.change("list", undefined, false);
  while (slow.asked.length === 0) await undefined;
  slow.now = 25_000;
  slow.event({ type: "levels-reply", id: 1, body: undefined });
  expect((await waiting).zones![1]).toMatchObject({ zone: "us", error: "no answer" });
  expect(slow.asked).toEqual(["slow"]);
});

test("a bridge that has lost its link asks another one of its zone", async () => {
  const lower = new FakePool({ linked: zones });
  await setUp(lower, new FakePool({ "b.us": undefined }, 1)).keys.change("list", undefined, false);
  expect(lower.asked[0]).toBe("linked");
});

test("a change ends when the node closes, or leaves the bridges", async () => {
  let isOpen = true;
  const requireOpen = () => {
    if (!isOpen) throw closedError();
  };
  const lower = new FakePool({ bridge: "silent" });
  const { keys } = setUp(lower, undefined, { requireOpen });
  const [running, next] = [keys.change("list", undefined, false), keys.change("list", undefined, false)].map((call) =>
    call.catch(({ code }) => code),
  );
  while (lower.asked.length === 0) await undefined;
  isOpen = false;
  keys.close(closedError());
  expect(await Promise.all([running, next])).toEqual(["CLOSED", "CLOSED"]);

  const upper = new FakePool({ "b.us": "silent" });
  const bridge = setUp(new FakePool({}), upper).keys;
  const change = bridge.change("list", undefined, false);
  while (upper.asked.length === 0) await undefined;
  bridge.onUpperClosed();
  expect((await change).ok).toBe(false);
});

test("a request for a change is carried out once, and soon", async () => {
  const upper = new FakePool({});
  const changes: string[] = [];
  const changeKeys = async (operation: string) => {
    changes.push(operation);
    return result;
  };
  setUp(new FakePool({}), upper, { changeKeys });
  const begin = async () => {
    const reply = await ask(upper, encode("eu", "begin"));
    return reply?.type === "token" ? reply.token : 0;
  };
  const token = await begin();
  expect(await ask(upper, encode("eu", "use"))).toBeUndefined();
  expect(await ask(upper, encode("eu", "use", token))).toMatchObject({ type: "result" });
  expect(await ask(upper, encode("eu", "use", token))).toBeUndefined();
  const late = await begin();
  upper.now += 61_000;
  expect(await ask(upper, encode("eu", "remove", late))).toBeUndefined();
  const first = await begin();
  for (let i = 0; i < 64; i++) await begin();
  expect(await ask(upper, encode("eu", "remove", first))).toBeUndefined();
  expect(changes).toEqual(["use"]);
});

test("a node that ceases to be a bridge asks no further bridge above, where no reply can arrive any more", async () => {
  const upper = new FakePool({ "b.us": "silent", "c.us": "silent" });
  let isBridge = true;
  const { keys } = setUp(new FakePool({}), upper, { upper: () => (isBridge ? upper.pool : undefined) });
  const change = keys.change("list", undefined, false);
  while (upper.asked.length === 0) await undefined;
  isBridge = false;
  keys.onUpperClosed();
  expect((await change).zones![1]).toMatchObject({ zone: "us", error: "no answer" });
  expect(upper.asked).toEqual(["b.us"]);
});

test("requests of others: malformed ones, too many, and errors of this node", async () => {
  const [lower, upper] = [new FakePool({}), new FakePool({ "b.us": "silent" })];
  const changeKeys = async () => {
    throw new Error("too many queries");
  };
  const { drops } = setUp(lower, upper, { changeKeys });
  expect(await ask(upper, listOf("eu"))).toEqual({ type: "refusal", reason: "too many queries" });
  expect(await ask(upper, listOf("us"))).toBeUndefined();
  expect(await ask(lower, listOf("us").subarray(0, 6))).toBeUndefined();
  expect(drops.malformed).toBe(1);
  expect(await ask(lower, listOf(""))).toMatchObject({ type: "zones" });
  // These wait for the other zone.
  for (let i = 0; i < 64; i++) await ask(lower, listOf("us"));
  expect(await ask(lower, listOf(""))).toBeUndefined();
  expect(lower.event({ type: "levels-request", id: 1, from: "x", body: Uint8Array.of(0xf0, 3) })).toBe(false);
});
