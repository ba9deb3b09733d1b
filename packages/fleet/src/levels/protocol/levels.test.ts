/** What one member with levels tells its driver and its two machines. Whole zones are in `sim/src/pools/levels-pool.full.test.ts`. */
import { Rng } from "@hearsay/core";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { type CrossingEvent, type EventOrigin, type QueryRequest, type QueryTicket, SerfError } from "@hearsay/serf";
import { beforeEach, expect, test } from "vitest";
import { Levels } from "./levels.ts";
import { encodeNotice, type Notice } from "./messages.ts";
import { decodeRemoteQuery, encodeRemoteQuery, encodeRemoteResponse } from "./query-messages.ts";
import { rankOf } from "./ranking.ts";
import type { LevelsHost, LevelsOptions, PoolEvent } from "./types.ts";

const notice: Notice = {
  zones: 2,
  members: 9,
  contacts: [{ address: "10.0.0.9", port: 8302 }],
  lost: [],
  failures: [],
  aggregates: [{ name: "load", count: 1, mean: 2, variance: 0, min: 2, max: 2 }],
  sizes: [],
  eventTime: 50,
  region: "west",
  regions: [],
  regional: [],
};
const key = "k".repeat(43);
const revocation = Uint8Array.of(...Buffer.from(key), ...new Uint8Array(64));
let now: number;
let log: string[];
let origins: EventOrigin[];
let bridges: string[];
let refusal: "event-queue-full" | "event-too-long" | undefined;
let hasUpper: boolean;
let upperTime: number;
/** The latest messages to members. */
let messages: Uint8Array[];

/** A machine whose commands are noted as `lower` or `upper`. */
function machineOf(level: string): ExtendedSerf {
  const note = (text: string) => void log.push(`${level} ${text}`);
  /** Stands for the extensions of levels, identity and state. */
  const extension = {
    setCanBridge: (canBridge: boolean) => note(`can bridge: ${canBridge}`),
    revocations: { all: () => [revocation] },
    revoke: () => note("revokes a key"),
    replica: { getOf: () => undefined, set: (key: string) => note(`sets ${key}`) },
  };
  return {
    name: "web",
    swim: { aliveCount: 3 },
    scope: {
      maxBytes: 1200,
      wallAt: () => 0,
      peers: { living: () => bridges },
      extensions: [],
      find: () => extension,
      get: () => extension,
      send(name: string, message: Uint8Array) {
        note(`sends to ${name}`);
        messages.push(message);
      },
      run: (_: number, command: () => unknown) => command(),
    },
    serf: {
      hasSeenEvent: () => false,
      stats: () => ({ eventTime: upperTime }),
      members: () => [],
      member: () => undefined,
    },
    userEvent: (_name: string, _payload: unknown, _coalesce: boolean, _now: number, origin: EventOrigin) => {
      origins.push(origin);
      return 7;
    },
    relayEvent({ name }: CrossingEvent) {
      if (refusal) throw new SerfError(refusal, "refused");
      note(`gets ${name}`);
    },
    query: ({ name }: QueryRequest) => {
      note(`asks ${name}`);
      return { handle: 1, deadline: 5000 };
    },
  } as unknown as ExtendedSerf;
}

function levelsOf(options: Partial<LevelsOptions> = {}): Levels {
  const [lower, upper] = [machineOf("lower"), machineOf("upper")];
  const host: LevelsHost = {
    lower,
    get upper() {
      return hasUpper ? upper : undefined;
    },
    run: (_, command) => command(now),
    openUpper: ({ name, tags, contacts, ignoreOldEvents }) =>
      void log.push(
        `opens ${name} ${JSON.stringify(tags)} by ${contacts.length} contacts, ignores old: ${ignoreOldEvents}`,
      ),
    closeUpper: () => void log.push("closes"),
    onEvent: (event) => void log.push(JSON.stringify(event).replaceAll('"', "")),
  };
  return new Levels({ name: "web", zone: "eu", region: "west", host, ...options }, new Rng(1));
}

/** Runs all deadlines up to `end`. Returns what happened. */
function run(levels: Levels, end: number): string[] {
  for (let i = 0; i < 50 && levels.nextDeadline() <= end; i++)
    levels.handleTimeout((now = Math.max(now, levels.nextDeadline())));
  now = end;
  return log.splice(0);
}

const event = (name: string, changes: Partial<EventOrigin> = {}, lTime = 60) =>
  ({
    type: "user-event",
    name,
    payload: null,
    coalesce: false,
    lTime,
    origin: { id: lTime, scope: "all", zone: "us", ...changes },
  }) as unknown as PoolEvent;
const message = (from: string, payload: Uint8Array) => ({ type: "levels-message", from, payload }) as const;

beforeEach(() => {
  [now, log, origins, bridges, refusal, hasUpper, upperTime] = [0, [], [], ["a"], undefined, false, 50];
  messages = [];
});

/** A member that has become a bridge, and whose machine of the upper pool runs. */
function bridge(options: Partial<LevelsOptions> = {}): Levels {
  const levels = levelsOf(options);
  levels.start(0);
  levels.onLowerEvent(message("a", encodeNotice(notice, 1200)), 0);
  run(levels, 6000);
  hasUpper = true;
  levels.onUpperOpened(6000);
  log = [];
  return levels;
}

test("the settings have limits", () => {
  for (const bridges of [-1, 17, 1.5])
    expect(() => levelsOf({ bridges })).toThrow(`bridges must be an integer from 0 to 16, received ${bridges}`);
  expect(() => levelsOf({ zone: "a.b" })).toThrow(RangeError);
  expect(() => levelsOf({ region: "a b" })).toThrow(RangeError);
  expect([levelsOf({ bridges: 0 }).upperName, levelsOf({ bridges: 16 }).region]).toEqual(["web.eu", "west"]);
});

test("events for other zones have a number of their own, and say where they come from", () => {
  const levels = levelsOf();
  const results = (["all", "all", "region"] as const).map((scope) => levels.userEvent("deploy", null, false, scope));
  expect(results).toEqual([7, 7, 7]);
  const ids = origins.map(({ id }) => id);
  expect([ids[1]! - ids[0]!, ids[2]! - ids[1]!, ids.every(Number.isSafeInteger)]).toEqual([1, 1, true]);
  expect(origins.map(({ id: _, ...rest }) => rest)).toEqual([
    { scope: "all", zone: "eu" },
    { scope: "all", zone: "eu" },
    { scope: "region", zone: "eu", region: "west" },
  ]);
});

test("notices count if a member that can be a bridge has sent them", () => {
  const levels = levelsOf();
  const bytes = encodeNotice(notice, 1200);
  levels.onLowerEvent(message("stranger", bytes), 0);
  levels.onLowerEvent(message("a", bytes.subarray(0, 9)), 0);
  levels.onLowerEvent(message("a", Uint8Array.of(0xf0, 2, 0xc1)), 0);
  expect([levels.overview(), levels.drops]).toEqual([
    undefined,
    { "queue-full": 0, "too-long": 0, malformed: 2, "no-bridge": 1, "aggregates-full": 0, "query-unconfirmed": 0 },
  ]);
  levels.onLowerEvent(message("a", bytes), 0);
  expect([levels.overview(), levels.estimate("load")?.mean, log]).toEqual([notice, 2, ["{type:zones}"]]);
  levels.onLowerEvent(message("a", encodeNotice({ ...notice, region: "east" }, 1200)), 0);
  expect(log.at(-1)).toBe("{type:other-region,bridge:a,region:east}");
});

test("a chosen member opens the upper pool, with what it knows of it", () => {
  const levels = levelsOf();
  levels.start(0);
  expect(run(levels, 10_000)).toEqual([
    "{type:bridge,isBridge:true}",
    'opens web.eu {"zone":"west","region":"west"} by 0 contacts, ignores old: true',
  ]);
  const informed = levelsOf({ region: undefined });
  informed.start(10_000);
  informed.onLowerEvent(message("a", encodeNotice({ ...notice, region: undefined }, 1200)), 10_000);
  expect(run(informed, 20_000).at(-1)).toBe('opens web.eu {"zone":"eu"} by 1 contacts, ignores old: false');
});

test("a member whose port cannot be opened makes place for another one, and tries again after a minute", () => {
  const levels = levelsOf();
  levels.start(0);
  run(levels, 10_000);
  levels.onUpperFailed(10_000);
  expect([log.splice(0), levels.isBridge]).toEqual([
    ["{type:bridge,isBridge:false}", "lower can bridge: false"],
    false,
  ]);
  expect([run(levels, 69_999), run(levels, 70_000).length]).toEqual([[], 2]);
  hasUpper = true;
  levels.onUpperOpened(70_000);
  expect(log).toContain("lower can bridge: true");
});

test("a bridge that is not needed any more leaves the upper pool", () => {
  const levels = bridge({ bridges: 0 });
  expect(levels.isBridge).toBe(false);
  levels.setSeed(true, 7000);
  expect(run(levels, 7000)[0]).toBe("{type:bridge,isBridge:true}");
  levels.setSeed(false, 8000);
  expect([run(levels, 67_999).filter((line) => !line.includes("sends")), run(levels, 68_000)]).toEqual([
    [],
    ["{type:bridge,isBridge:false}", "closes"],
  ]);
});

test("a bridge relays events of its zone up, and those for its zone down", () => {
  // The only bridge, so that it relays at once.
  const levels = bridge();
  for (const one of [event("up", { zone: "eu" }), event("foreign"), event("local", { zone: "eu", scope: "zone" })])
    levels.onLowerEvent(one, 7000);
  expect(log.splice(0)).toEqual(["upper gets up"]);
  for (const one of [
    event("all"),
    event("own", { zone: "eu" }),
    event("west", { scope: "region", region: "west" }, 61),
    event("east", { scope: "region", region: "east" }, 62),
    event("old", {}, 49),
    event("just new", {}, 50),
  ])
    levels.onUpperEvent(one, 7000);
  expect(log).toEqual(["lower gets all", "lower gets west", "lower gets just new"]);
});

test("an event waits for the queue of the other pool, or is dropped if it is too long there", () => {
  const levels = bridge();
  refusal = "event-queue-full";
  levels.onLowerEvent(event("first", { zone: "eu" }), 7000);
  expect([log, levels.hasUnsentEvents]).toEqual([[], true]);
  refusal = undefined;
  expect(run(levels, 7100)).toContain("upper gets first");
  expect(levels.hasUnsentEvents).toBe(false);
  refusal = "event-too-long";
  levels.onLowerEvent(event("second", { zone: "eu" }, 70), 7100);
  expect(levels.drops["too-long"]).toBe(1);
});

test("revoked keys are passed on between the two pools", () => {
  const levels = bridge();
  const revoked = { type: "key-revoked", key, names: [], isOwn: false } as const;
  levels.onLowerEvent(revoked, 7000);
  levels.onUpperEvent(revoked, 7000);
  levels.onLowerEvent({ ...revoked, key: "other" } as PoolEvent, 7000);
  expect(log).toEqual(["upper revokes a key", "lower revokes a key"]);
});

test("a member that is no bridge ignores the rest of the events of the upper pool", () => {
  const levels = levelsOf();
  levels.onUpperEvent(event("late"), 0);
  levels.onUpperEvent(message("x", Uint8Array.of(0xf0, 2, 0xc1)), 0);
  expect([log, levels.drops.malformed]).toEqual([[], 0]);
});

test("a new bridge relays the events of its zone from three seconds before the latest notice, if they can be known above", () => {
  const relayed = (eventTime: number) => {
    upperTime = eventTime;
    hasUpper = false;
    const levels = levelsOf();
    levels.start(0);
    for (const [name, at] of [
      ["old", 1999],
      ["recent", 2000],
      ["later", 4500],
    ] as const)
      levels.onLowerEvent(event(name, { zone: "eu" }, at), at);
    levels.onLowerEvent(message("a", encodeNotice(notice, 1200)), 5000);
    now = 5000;
    run(levels, 6000);
    hasUpper = true;
    levels.onUpperOpened(6000);
    return run(levels, 8000).filter((line) => line.includes("gets"));
  };
  // The upper pool remembers the events of its latest Lamport times.
  expect([relayed(450), relayed(451)]).toEqual([["upper gets recent", "upper gets later"], []]);
});

test("an aggregate over the region has the value of the region", () => {
  const levels = levelsOf();
  const regional = [{ ...notice.aggregates[0]!, mean: 7 }];
  levels.onLowerEvent(message("a", encodeNotice({ ...notice, regional }, 1200)), 0);
  expect([levels.estimate("load", "region")?.mean, levels.estimate("load", "all")?.mean]).toEqual([7, 2]);
});

test("a new bridge that has had no notice relays the recent events of its zone", () => {
  upperTime = 5000;
  const levels = levelsOf();
  levels.start(0);
  levels.onLowerEvent(event("recent", { zone: "eu" }, 4500), 4500);
  now = 4500;
  run(levels, 6000);
  hasUpper = true;
  levels.onUpperOpened(6000);
  expect(run(levels, 8000)).toContain("upper gets recent");
});

test("an answer of the driver that comes too late does not make a member a bridge", () => {
  const levels = levelsOf({ bridges: 0 });
  levels.start(0);
  levels.onUpperOpened(0);
  levels.onUpperFailed(0);
  expect([log, run(levels, 100_000)]).toEqual([[], []]);
});

test.each(["member-failed", "member-leave", "member-update", "member-reap", "member-join"])(
  "a member takes the place of a bridge half a second after the event %s",
  (type) => {
    const first = ["a", "b", "c", "d"].find((name) => rankOf("web", [name], 0) > 0)!;
    bridges = [first];
    const levels = levelsOf({ bridges: 1 });
    levels.start(0);
    expect([run(levels, 20_000), levels.nextDeadline()]).toEqual([[], Number.POSITIVE_INFINITY]);
    bridges = [];
    levels.onLowerEvent({ type, member: { name: first, incarnation: 1 } } as unknown as PoolEvent, now);
    expect([run(levels, 20_499), run(levels, 20_500)[0]]).toEqual([[], "{type:bridge,isBridge:true}"]);
  },
);

test("the first bridge writes the summary of its zone for the others, and informs its members", () => {
  const levels = bridge();
  expect(run(levels, 9000)).toEqual(["upper sets zone", "lower sends to a", "{type:zones}"]);
});

test("an event of a member that becomes a bridge waits until the upper pool runs", () => {
  const levels = levelsOf();
  levels.start(0);
  run(levels, 6000);
  levels.onLowerEvent(event("early", { zone: "eu" }), 6000);
  run(levels, 6500);
  expect(levels.hasUnsentEvents).toBe(true);
  hasUpper = true;
  levels.onUpperOpened(6500);
  expect(run(levels, 8000)).toContain("upper gets early");
});

test("a query goes to the bridge that has informed this zone until that confirms it, and responses come back", () => {
  const levels = levelsOf();
  levels.onLowerEvent(message("a", encodeNotice(notice, 1200)), 0);
  log = [];
  levels.query({ name: "load", payload: null }, { handle: 7, deadline: 5000 } as QueryTicket, 0);
  expect([log.splice(0), run(levels, 600)]).toEqual([["lower sends to a"], ["lower sends to a"]]);
  const { id } = decodeRemoteQuery(messages[0]!)!;
  levels.onLowerEvent(message("a", encodeRemoteResponse({ id, from: "x.us", payload: Uint8Array.of(1) })), 600);
  expect(log.splice(0)).toEqual(["{type:remote-response,handle:7,from:x.us,payload:{0:1}}"]);
  expect([run(levels, 10_000), levels.drops.malformed]).toEqual([[], 0]);
});

test("a bridge runs the queries of other zones in its own", () => {
  const levels = bridge();
  const query = encodeRemoteQuery({ id: 5, name: "load", payload: null, filterTags: {}, timeoutMs: 1000 });
  levels.onUpperEvent(message("x.us", query), 7000);
  levels.onLowerEvent({ type: "query-response", handle: 1, from: "m", payload: Uint8Array.of(1) } as PoolEvent, 7000);
  // Its confirmation, and the response.
  expect(log).toEqual(["lower asks load", "upper sends to x.us", "upper sends to x.us"]);
});

test("a zone chooses three bridges if nothing else is set", () => {
  const better = Array.from({ length: 99 }, (_, i) => `n${i}`).filter((name) => rankOf("web", [name], 0) > 0);
  const isChosen = [2, 3].map((count) => {
    now = 0;
    bridges = better.slice(0, count);
    const levels = levelsOf();
    levels.start(0);
    run(levels, 10_000);
    return levels.isBridge;
  });
  expect(isChosen).toEqual([true, false]);
});
