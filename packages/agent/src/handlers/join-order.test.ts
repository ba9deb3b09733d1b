/** The order of joins and departures across handlers. The test decides when the commands `remove` and `notify` end. */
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

test("a join waits for a departure of its name or address, and other members pass it", async () => {
  const { tell, end } = start(ADD, REMOVE);
  await tell("leave", "a@1");
  await tell("failed", "z@9");
  expect(await tell("join", "a@2", "b@1", "c@3")).toEqual(["add: join c"]);
  expect(await tell("update", "a@2", "c@3")).toEqual(["add: update c"]);
  expect((await end("remove")).sort()).toEqual(["add: join a,b", "add: update a", "remove: failed z"]);
});

test("a waiting join has the tags of an update that another handler has taken", async () => {
  const { handlers, tell, advance, end } = start("member-join=add", "member-update=change", REMOVE);
  await tell("leave", "a@1");
  await tell("join", "a@2");
  const updated = memberRecord("a", { address: "10.0.0.2", tags: { up: "yes" } });
  handlers.handle({ kind: "member-update", members: [updated] });
  expect(await advance()).toEqual(["change: update a"]);
  expect(await end("remove")).toEqual(["add: join a"]);
  expect(Buffer.from(vi.mocked(runScript).mock.lastCall![1].input).toString()).toContain("up=yes");
});

test("a member that moves twice joins once, after both departures", async () => {
  const { tell, end } = start(ADD, REMOVE);
  await tell("leave", "a@1");
  await tell("join", "a@2");
  await tell("leave", "a@2");
  await tell("join", "a@3");
  expect(await end("remove")).toEqual(["remove: leave a"]);
  expect(await end("remove")).toEqual(["add: join a"]);
});

test("a notifier that hangs delays a join for 10 s, and no removal; a departed member is not added", async () => {
  const { tell, end, advance, log } = start(ADD, REMOVE, NOTIFY);
  await tell("leave", "a@1", "b@2");
  await tell("join", "a@3", "b@4");
  await end("remove");
  expect(await tell("failed", "b@4")).toEqual(["remove: failed b"]);
  expect(await advance(9999)).toEqual([]);
  expect(await advance(1)).toEqual(["add: join a"]);
  expect(log.warn.mock.lastCall![1]).toContain("Handling a join while");
});

test("a handler for joins and departures neither waits nor is awaited", async () => {
  const waiter = start("both", NOTIFY);
  await waiter.tell("leave", "a@1");
  expect(await waiter.tell("join", "a@2")).toEqual(["both: join a"]);
  const awaited = start(ADD, "notify");
  await awaited.tell("leave", "a@1");
  expect(await awaited.tell("join", "a@2")).toEqual(["add: join a"]);
});

test("the order outlasts a reload, and a graceful stop waits for the join", async () => {
  const { handlers, tell, end } = start("member-join=notify", REMOVE);
  await tell("leave", "a@1");
  await tell("join", "a@2");
  handlers.replace([]);
  const onIdle = vi.fn();
  void handlers.idle().then(onIdle);
  expect(await end("remove")).toEqual(["notify: join a"]);
  expect(onIdle).not.toHaveBeenCalled();
  await end("notify");
  expect(onIdle).toHaveBeenCalled();
});

test("close counts a waiting join as lost, and leaves no timer", async () => {
  const { handlers, tell, end, log } = start(ADD, REMOVE);
  await tell("leave", "a@1");
  await tell("join", "a@2");
  expect(handlers.waiting).toBe(1);
  handlers.close();
  expect(log.warn.mock.lastCall![1]).toContain("1 event was dropped");
  expect(await end("remove")).toEqual([]);
  expect(vi.getTimerCount()).toBe(0);
});

test("a finished removal delays no later join, and a finished wait causes no warning", async () => {
  const { handlers, tell, end, advance, log } = start(ADD, REMOVE);
  await tell("leave", "a@1", "b@2");
  await tell("join", "a@1");
  expect(await end("remove")).toEqual(["add: join a"]);
  expect(await tell("join", "b@2")).toEqual(["add: join b"]);
  expect(await advance(60_000)).toEqual([]);
  expect([handlers.waiting, log.warn.mock.calls]).toEqual([0, []]);
});

test("a departure ends the wait of its member's join and update", async () => {
  const { handlers, tell, end } = start(ADD, REMOVE);
  await tell("leave", "a@1");
  await tell("join", "a@2");
  await tell("update", "a@2");
  expect(await tell("failed", "a@2")).toEqual([]);
  expect(await end("remove")).toEqual(["remove: failed a"]);
  expect(handlers.waiting).toBe(0);
});
