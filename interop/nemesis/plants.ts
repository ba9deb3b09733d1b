/** For each kind of violation, a change of a recorded history that the checkers have to notice. */
import { type Activity, KEYS, type OwnerFact } from "../../tests/owner-model/facts.ts";
import { type Event, type Fact, LIMIT, type Operation, type Phase } from "./events.ts";
import type { EventOf, History } from "./history.ts";

type Plant = (history: History) => readonly Event[];
type Message = EventOf<"message">;

const JOB = { limitMs: 2000, handlerMs: 0, fails: false };
const REQUEST = { op: "request", to: "n1", ...JOB } as const;
const HIT = { op: "hit", key: "planted", limitMs: 250 } as const;
const HANDLED = { type: "handled", id: "planted", from: "n0" } as const;

/** Adds events of the process that is never ended, a millisecond apart, at the start of a phase. */
const add =
  (phase: Phase, ...facts: (Fact & { process?: string; afterMs?: number })[]): Plant =>
  (history) => [
    ...history.events,
    ...facts.map(({ afterMs = 0, ...fact }, i) => ({
      process: "n0.1",
      at: history.beginOf(phase) + i + 1 + afterMs,
      ...fact,
    })),
  ];

const call = (operation: Operation, result: { value?: unknown; code?: string; afterMs?: number }, id = "planted") =>
  [
    { type: "call", id, ...operation },
    { type: "end", id, ...result },
  ] as const;

const hits = (...counts: number[]) => counts.flatMap((value, i) => call(HIT, { value }, `planted ${i}`));

/** Changes all events of a type. */
const change =
  <Type extends Event["type"]>(
    type: Type,
    fields: (event: EventOf<Type>, history: History) => Partial<EventOf<Type>>,
  ): Plant =>
  (history) =>
    history.events.map((event) =>
      event.type === type ? ({ ...event, ...(fields(event as EventOf<Type>, history) as object) } as Event) : event,
    );

const changeView = (fields: Partial<EventOf<"view">>) =>
  change("view", ({ process }) => (process === "n0.1" ? fields : {}));

const changeUsageAtRest = (fields: Partial<EventOf<"usage">>) =>
  change("usage", ({ at }, history) => (at > history.beginOf("rest") ? fields : {}));

/** Replaces the last two messages that the first member has received from itself. */
const replaceMessages =
  (replace: (first: Message, second: Message) => Message[]): Plant =>
  (history) => {
    const own = history
      .all("message")
      .filter(({ process, from, channel }) => process === "n0.1" && from === "n0" && channel === "all");
    const [first, second] = own.slice(-2) as [Message, Message];
    return [...history.events.filter((event) => event !== first && event !== second), ...replace(first, second)];
  };

/** A long storm in which the heap of the first member grows by 3 MiB in each quarter. */
const leak: Plant = (history) => {
  const [from, to] = [history.beginOf("storm"), history.beginOf("calm")];
  const samples = [0, 1, 2, 3].map((quarter): Event => {
    const at = from + ((quarter + 0.5) * (to - from)) / 4;
    return { type: "usage", process: "n0.1", at, heapBytes: quarter * 3 * 2 ** 20, descriptors: 0, cpuMs: 0 };
  });
  const long = change("plan", ({ plan }) => ({ plan: { ...plan, seconds: 1200 } }))(history);
  return [...long.filter(({ type }) => type !== "usage"), ...samples];
};

/** A question whose caller has noticed no change of a member that has not answered. */
const missingAnswer: Plant = (history) => {
  const question = call({ op: "ask", limitMs: 5000 }, { value: { names: [], living: ["n0"] } });
  return add("rest", ...question)(history).filter(({ type }) => type !== "member");
};

/** A client reaches the limit just before the deploy, and is counted from zero in it. */
const unblock = add(
  "deploy",
  ...call({ ...HIT, op: "blocked-hit" }, { value: LIMIT }, "before").map((fact) => ({ ...fact, afterMs: -10 })),
  ...call({ ...HIT, op: "blocked-hit" }, { value: 1 }),
);

/** Adds activities that follow each other, long after all faults. Each has its index as its id, and the first id as its value. */
const act = (...activities: (Activity & { process?: string })[]): Plant =>
  add(
    "rest",
    ...activities.flatMap(({ process = "n0.1", ...activity }, i) => {
      const opened: OwnerFact[] = process === "n0.1" ? [] : [{ type: "opened", member: process, parts: [] }];
      const facts: OwnerFact[] = [
        ...opened,
        { type: "began", id: `${i}`, ...activity },
        { type: "ended", id: `${i}`, value: "0" },
      ];
      return facts.map((fact) => ({ type: "owner", fact, process, afterMs: 300_000 }) as const);
    }),
  );
const HANDLER = { is: "handler", key: "a", call: "0" } as const;
const RUN = { is: "run", job: "frequent", tick: 1000, wallNow: 1000 } as const;

export const plants: Readonly<Record<string, Plant>> = {
  "processes: crash": add("storm", { type: "exit", of: "n0.1", status: "1" }),
  "processes: descriptors": changeUsageAtRest({ descriptors: 200 }),
  "processes: heap": changeUsageAtRest({ heapBytes: 2 ** 27 }),
  "processes: memory grows": leak,

  "calls: late": add("storm", ...call(REQUEST, { code: "TIMED_OUT", afterMs: 4000 })),
  "calls: never settles": add("storm", { type: "call", id: "planted", ...REQUEST }),
  "calls: fails after healing": add("settled", ...call(REQUEST, { code: "REPLY_LOST" })),

  "channels: damaged": replaceMessages((first, second) => [first, { ...second, id: undefined }]),
  "channels: twice": replaceMessages((first, second) => [first, second, second]),
  "channels: order": replaceMessages((first, second) => [second, { ...first, at: second.at + 1 }]),
  "channels: restarted": replaceMessages((first, second) => [first, { ...second, restarted: true }]),
  "channels: false missed": replaceMessages((first, second) => [first, { ...second, missed: 1 }]),
  "channels: uncounted": replaceMessages((_, second) => [second]),
  "channels: skipped": replaceMessages((_, second) => [{ ...second, missed: 1 }]),
  "channels: never delivered": replaceMessages(() => []),
  "channels: old": change("subscribe", (_, history) => ({ at: history.beginOf("rest") })),

  "requests: twice": add("storm", ...call(REQUEST, { value: "planted" }), HANDLED, HANDLED),
  "requests: wrong member": add("storm", ...call(REQUEST, { value: "planted" }), HANDLED),
  "requests: untrue outcome": add("storm", ...call(REQUEST, { code: "UNREACHABLE" }), HANDLED),
  "requests: refused without load": add("storm", ...call(REQUEST, { code: "OVERLOADED" })),
  "requests: failed by a deploy": add("deploy", ...call(REQUEST, { code: "REPLY_LOST" })),

  "rate limit: rejects": add("storm", ...call(HIT, { code: "TIMED_OUT" })),
  "rate limit: too high": add("storm", ...hits(1, 3)),
  "rate limit: too low": add("rest", ...hits(...Array.from({ length: 20 }, () => 1))),
  "rate limit: inexact": add("settled", ...hits(1, 1)),
  "rate limit: unblocked by a deploy": unblock,

  "socket.io: twice": add("storm", { type: "io-asked", id: "planted" }, { type: "io-asked", id: "planted" }),
  "socket.io: answered twice": add(
    "storm",
    ...call({ op: "ask", limitMs: 5000 }, { value: { names: ["n1", "n1"], living: [] } }),
  ),
  "socket.io: answer missing": missingAnswer,

  "hand-over: two owners": act({ is: "edit", key: "a" }, HANDLER, { ...HANDLER, process: "planted" }),
  "hand-over: false loss": act({ is: "release", keys: KEYS, reason: "lost" }),
  "cache: older value": act({ is: "set", key: "a" }, { is: "delete", key: "a" }, { is: "get", key: "a" }),
  "jobs: aborted without a stop": add(
    "rest",
    { type: "owner", fact: { type: "began", id: "planted", ...RUN }, afterMs: 300_000 },
    { type: "owner", fact: { type: "aborted", id: "planted" }, afterMs: 300_000 },
  ),
  "jobs: tick repeated": act(RUN, RUN),

  "members: not all alive": changeView({ alive: [] }),
  "state: different owners": changeView({ owners: "" }),
  "state: different shared": changeView({ shared: [["planted", 1]] }),
  "state: different count": changeView({ count: -1 }),
  "state: own keys": changeView({ own: {} }),
  "state: stale shared key": add("rest", ...call({ op: "shared", key: "planted", deletes: false }, {})),
  "counter: sum": changeView({ count: 1e6 }),
  "counter: falls": add("storm", { type: "count", count: 1e6 }, { type: "count", count: 0 }),
};
