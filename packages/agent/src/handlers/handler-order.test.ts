/** The order of member events across handlers. The test decides when the commands `remove` and `notify` end. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { memberRecord } from "../../test/members.ts";
import type { MemberEventKind } from "../agent-event.ts";
import { parseHandlerSpec } from "../config/handler-spec.ts";
import { EventHandlers } from "./event-handlers.ts";
import { runScript } from "./run-script.ts";

vi.mock("./run-script.ts");

const ADD = "member-join,member-update=add";
const REMOVE = "member-leave,member-failed=remove";
const NOTIFY = "member-leave,member-failed=notify";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function start(...specs: string[]) {
  const runs: string[] = [];
  const ends = new Map<string, () => void>();
  vi.mocked(runScript).mockImplementation(async (command, { environment, input }) => {
    const names = Buffer.from(input).toString().match(/^\w+/gm);
    runs.push(`${command}: ${environment.SERF_EVENT!.slice("member-".length)} ${names}`);
    if (command === "remove" || command === "notify") await new Promise<void>((resolve) => ends.set(command, resolve));
    return { exitCode: 0, output: new Uint8Array(0), written: 0, abandon: undefined };
  });
  const log = { trace: vi.fn(), debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const handlers = new EventHandlers(specs.map(parseHandlerSpec), () => memberRecord("me"), log, {});

  /** Returns the runs that have begun since the last call. So do `tell` and `end`. */
  async function advance(ms = 0) {
    await vi.advanceTimersByTimeAsync(ms);
    return runs.splice(0);
  }
  /** A member is `NAME@HOST`. */
  function tell(word: string, ...texts: string[]) {
    const members = texts.map((text) => memberRecord(text[0]!, { address: `10.0.0.${text[2]}` }));
    handlers.handle({ kind: `member-${word}` as MemberEventKind, members });
    return advance();
  }
  function end(command: string) {
    ends.get(command)!();
    return advance();
  }
  return { handlers, log, advance, tell, end };
}

const KINDS = ["join", "leave", "failed", "update", "reap"];
const pairs = KINDS.flatMap((first) => KINDS.filter((kind) => kind !== first).map((second) => [first, second]));

test.each(pairs)(
  "a slow handler of %s delays a later %s in another handler, however long it runs",
  async (first, second) => {
    const { tell, end, advance } = start(`member-${second}=add`, `member-${first}=notify`);
    await tell(first, "a@1");
    expect(await tell(second, "a@1")).toEqual([]);
    expect(await advance(600_000)).toEqual([]);
    expect(await end("notify")).toEqual([`add: ${second} a`]);
  },
);

test("separate handlers get every event in its order, and one event in the order of the handlers", async () => {
  const { tell, end } = start(ADD, REMOVE, NOTIFY);
  expect(await tell("leave", "a@1")).toEqual(["remove: leave a"]);
  await tell("join", "a@2");
  await tell("update", "a@2");
  await tell("failed", "a@2");
  expect(await end("remove")).toEqual(["notify: leave a"]);
  expect(await end("notify")).toEqual(["add: join a", "add: update a", "remove: failed a"]);
});

test.each(["*", KINDS.map((kind) => `member-${kind}`).join()])(
  "a handler with the filter %s neither waits nor is awaited",
  async (filter) => {
    const waiter = start(`${filter}=all`, NOTIFY);
    await waiter.tell("leave", "a@1");
    expect(await waiter.tell("join", "a@2")).toEqual(["all: join a"]);
    const awaited = start(ADD, `${filter}=notify`);
    await awaited.tell("leave", "a@1");
    expect(await awaited.tell("join", "a@2")).toEqual(["add: join a"]);
  },
);

test("the order outlasts a reload, and a graceful stop waits for the replaced handlers", async () => {
  const { handlers, tell, end } = start(REMOVE);
  await tell("leave", "a@1");
  handlers.replace([parseHandlerSpec("member-join=notify")]);
  expect(await tell("join", "a@2")).toEqual([]);
  handlers.replace([]);
  const onIdle = vi.fn();
  void handlers.idle().then(onIdle);
  expect(await end("remove")).toEqual(["notify: join a"]);
  expect(onIdle).not.toHaveBeenCalled();
  await end("notify");
  expect(onIdle).toHaveBeenCalled();
});

test("the shared queue counts its events once, and close drops them", async () => {
  const { handlers, tell, end, log } = start(ADD, REMOVE);
  await tell("leave", "a@1");
  await tell("join", "a@2");
  expect(handlers.waiting).toBe(1);
  handlers.close();
  expect(log.warn.mock.lastCall![1]).toContain("1 event was dropped");
  expect(await end("remove")).toEqual([]);
});

test("a full shared queue names the handler that blocks it", async () => {
  const { handlers, tell, log } = start(ADD, REMOVE);
  await tell("leave", "a@1");
  const members = Array(100_000).fill(memberRecord("b"));
  for (let i = 0; i < 3; i++) handlers.handle({ kind: "member-join", members });
  expect(log.warn.mock.lastCall![1]).toContain("Script 'remove' is too slow");
});
