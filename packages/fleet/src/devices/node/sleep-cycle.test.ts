/** Tests when a device is awake, what it does meanwhile, and what is left when it sleeps, in virtual time and without a network. */
import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import type { DevicePower } from "./device-api.ts";
import { deviceSettings } from "./device-options.ts";
import { SleepCycle } from "./sleep-cycle.ts";
import { SleepSchedule } from "./sleep-schedule.ts";

const second = 1000;

/** `notes` has lines such as `20 files pause`, with the seconds since the start. */
function stand(power: DevicePower, awakeMs = 20 * second, periodMs = 60 * second) {
  const time = new FakeTime();
  const startedAt = time.now();
  const settings = deviceSettings({ name: "d", seeds: ["10.0.0.1"], power, awakeMs, periodMs });
  const schedule = new SleepSchedule("d", settings);
  const { logger, lines } = recordingLogger();
  const closed = new AbortController();
  const notes: string[] = [];
  const note = (text: string) => void notes.push(`${Math.round((time.now() - startedAt) / 100) / 10} ${text}`);
  /** Whether each timer keeps the process alive. */
  const keeping: (boolean | undefined)[] = [];
  const { setTimer } = time;
  time.setTimer = (wake: () => void, ms: number, keepsProcess?: boolean) => {
    keeping.push(keepsProcess);
    return setTimer(wake, ms);
  };
  const connection = { answering: 0, open: 0 };
  const state = { failure: undefined as Error | undefined, isSaved: Promise.resolve() };
  const network = {
    isOpen: false,
    async open() {
      if (state.failure) throw state.failure;
      network.isOpen = true;
      return connection;
    },
    refuseRequests: () => note("refuses requests"),
    async abort() {
      network.isOpen = false;
    },
    async close() {
      network.isOpen = false;
      note("closes its sockets");
    },
  };
  const greetings = {
    dueAt: 0,
    hasContact: true,
    hasNewReport: false,
    onWakeUp(now: number) {
      greetings.dueAt = now;
    },
    greet: async () => note("greets"),
    retry() {
      greetings.dueAt = time.now() + 5 * second;
    },
    wakeWaiters: () => note("ends calls"),
  };
  const files = { isFetching: false, resume: () => note("files go on"), pause: () => note("files pause") };
  const cycle = new SleepCycle({ closed: closed.signal, logger, network, schedule, settings, time } as never, {
    greetings: greetings as never,
    files: files as never,
    onRequest: () => {},
    onAwake: () => note("awake"),
    onAsleep: async () => {
      await state.isSaved;
      note("asleep");
    },
  });
  const run = async (ms: number) => {
    await turns();
    for (let passed = 0; passed < ms; passed += 100) {
      time.advance(100);
      await turns();
    }
  };
  /** The seconds of a kind of note. */
  const timesOf = (text: string) =>
    notes.filter((one) => one.endsWith(` ${text}`)).map((one) => Number(one.split(" ")[0]));
  return { closed, connection, cycle, files, greetings, keeping, lines, notes, run, schedule, state, time, timesOf };
}

const isClose = (seconds: number) => expect.closeTo(seconds, 0);

test("a device on mains power is awake for its time, once in each period", async () => {
  const { cycle, keeping, notes, run, timesOf } = stand("mains");
  void cycle.wake();
  await run(21 * second);
  expect(notes).toEqual([
    "0 awake",
    "0 files go on",
    "0 greets",
    "20 files pause",
    "20 refuses requests",
    "20 closes its sockets",
    "20 asleep",
  ]);
  await run(3 * 60 * second);
  const [, first, ...later] = timesOf("awake");
  expect(later.slice(0, 2)).toEqual([isClose(first! + 60), isClose(first! + 120)]);
  // Without a socket, only its timer keeps the process alive.
  expect(new Set(keeping)).toEqual(new Set([true]));
});

test("a device on battery sleeps 0.2 s after its last task, or at the end of its time", async () => {
  const { cycle, files, run, timesOf } = stand("battery");
  void cycle.wake();
  await run(5 * second);
  expect(timesOf("asleep")).toEqual([0.2]);
  let end = () => {};
  const task = cycle.stayAwakeFor(() => new Promise<void>((resolve) => (end = resolve)));
  const woken = cycle.wake();
  await run(3 * second);
  end();
  await task;
  await run(second);
  await woken;
  expect(timesOf("asleep")).toEqual([0.2, 8.2]);
  files.isFetching = true;
  void cycle.wake();
  await run(21 * second);
  expect(timesOf("asleep")).toEqual([0.2, 8.2, 29]);
});

test("a device on battery sends a changed report at once, but not for ever", async () => {
  const { cycle, greetings, run, timesOf } = stand("battery");
  void cycle.wake();
  await run(100);
  greetings.hasNewReport = true;
  await run(10 * second);
  // Five while it is awake, and one before it sleeps.
  expect(timesOf("greets")).toHaveLength(1 + 5 + 1);
  expect(timesOf("asleep")).toHaveLength(1);
});

test("without contact it greets again while it is awake", async () => {
  const { cycle, greetings, run, timesOf } = stand("mains");
  greetings.hasContact = false;
  void cycle.wake();
  await run(21 * second);
  expect(timesOf("greets")).toEqual([0, 5, 10, 15]);
});

test("chunks that are on their way still arrive, for 30 s or as long as the device was awake", async () => {
  const asleepAt = async (awakeMs: number, change: (parts: ReturnType<typeof stand>) => void) => {
    const parts = stand("mains", awakeMs, 600 * second);
    change(parts);
    void parts.cycle.wake();
    await parts.run(awakeMs + 40 * second);
    return parts.timesOf("asleep")[0]! - awakeMs / second;
  };
  const answers = ({ connection }: ReturnType<typeof stand>) => void (connection.answering = 1);
  expect(await asleepAt(60 * second, answers)).toBe(30);
  expect(await asleepAt(10 * second, answers)).toBe(10);
  const asks = ({ connection }: ReturnType<typeof stand>) => void (connection.open = 1);
  expect(await asleepAt(10 * second, asks)).toBe(0);
  const fetches = (parts: ReturnType<typeof stand>) => {
    asks(parts);
    parts.files.isFetching = true;
  };
  expect(await asleepAt(10 * second, fetches)).toBe(10);
});

test("a device that never sleeps greets once in each period, and when it is woken", async () => {
  const { cycle, run, schedule, timesOf } = stand("mains", 30 * second, 30 * second);
  void cycle.wake();
  await run(65 * second);
  await cycle.wake();
  expect([timesOf("greets"), timesOf("awake")]).toEqual([[0, 30, 60, 65], [0]]);
  // Unplugged, it notices at once that it can sleep.
  schedule.power = "battery";
  cycle.onChange();
  await run(second);
  expect(timesOf("asleep")).toEqual([isClose(65)]);
});

test("a device that cannot open its network says so, and tries at its next wake-up", async () => {
  const { cycle, lines, run, state, time, timesOf } = stand("mains");
  state.failure = new Error("no port is free");
  await cycle.wake();
  expect(lines.map(({ level, message }) => `${level} ${message}`)).toEqual([
    "error the device failed to wake up: Error: no port is free",
  ]);
  expect(time.timers).toHaveLength(1);
  state.failure = undefined;
  await run(61 * second);
  expect(timesOf("awake")).toHaveLength(1);
});

test("the next wake-up waits until the last one has ended", async () => {
  const { cycle, run, state, timesOf } = stand("battery", 20 * second, 0);
  let saved = () => {};
  state.isSaved = new Promise<void>((resolve) => (saved = resolve));
  const calls = [cycle.wake()];
  await run(second);
  calls.push(cycle.wake());
  await run(second);
  expect([timesOf("awake"), timesOf("asleep")]).toEqual([[0], []]);
  saved();
  await Promise.all(calls);
  expect(timesOf("asleep")).toEqual([2]);
});

test("`close` ends the time awake, and leaves no timer", async () => {
  for (const ms of [0, 5 * second, 30 * second]) {
    const { closed, cycle, lines, run, time, timesOf } = stand("mains");
    const woken = cycle.wake();
    await run(ms);
    closed.abort();
    await cycle.close();
    await woken;
    expect([time.timers, timesOf("asleep").length, timesOf("ends calls").length, lines]).toEqual([[], 1, 1, []]);
    expect(await cycle.stayAwakeFor(async () => "").catch(errorText)).toBe("CLOSED | the node is closed");
  }
});
