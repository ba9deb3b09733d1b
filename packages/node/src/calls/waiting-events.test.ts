import { getEventListeners } from "node:events";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { NodeError } from "../api/errors.ts";
import { EVENT_WAIT_MS, MAX_WAITING_EVENTS, WaitingEvents } from "./waiting-events.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function bench() {
  const sent: string[] = [];
  let places = 1;
  const waiting = new WaitingEvents(({ name }) => {
    if (name === "too long") throw new NodeError("EVENT_TOO_LARGE", name);
    if (places === 0) return false;
    places--;
    sent.push(name);
    return true;
  });
  const submit = async (name: string, signal?: AbortSignal) =>
    waiting.submit({ name, payload: null, coalesce: false }, signal).then(
      () => "sent",
      (error: NodeError) => error.code,
    );
  const free = (count: number) => {
    places = count;
    waiting.advance();
  };
  return { sent, waiting, submit, free };
}

test("events wait in order; a refused one does not delay the next", async () => {
  const { sent, waiting, submit, free } = bench();
  const calls = ["a", "b", "too long", "c", "d"].map((name) => submit(name));
  expect([await calls[0], waiting.size]).toEqual(["sent", 4]);
  free(2);
  expect(await Promise.all(calls.slice(0, 4))).toEqual(["sent", "sent", "EVENT_TOO_LARGE", "sent"]);
  expect([sent, waiting.size]).toEqual([["a", "b", "c"], 1]);
  free(1);
  expect(await calls[4]).toBe("sent");
  expect(vi.getTimerCount()).toBe(0);
});

test("an event that was sent leaves no listener on its signal", async () => {
  const { submit, free } = bench();
  const { signal } = new AbortController();
  const calls = [submit("at once", signal), submit("later", signal)];
  free(1);
  expect(await Promise.all(calls)).toEqual(["sent", "sent"]);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("a signal, the time limit and the end of the node each end the waiting, and nothing is sent later", async () => {
  const { sent, waiting, submit, free } = bench();
  await submit("a");
  const abort = new AbortController();
  const aborted = submit("b", abort.signal);
  const expired = submit("c");
  abort.abort();
  expect(await aborted).toBe("ABORTED");
  vi.advanceTimersByTime(EVENT_WAIT_MS / 2);
  const closed = submit("d");
  vi.advanceTimersByTime(EVENT_WAIT_MS / 2 + 1);
  expect(await expired).toBe("EVENT_QUEUE_FULL");
  expect(waiting.size).toBe(1);
  waiting.close(new NodeError("CLOSED", "closed"));
  expect(await closed).toBe("CLOSED");
  free(9);
  expect([sent, vi.getTimerCount()]).toEqual([["a"], 0]);
});

test("the number of waiting calls is limited; further ones are refused at once", async () => {
  const { waiting, submit } = bench();
  await submit("a");
  const calls = Array.from({ length: MAX_WAITING_EVENTS }, () => submit("b"));
  expect(() => waiting.submit({ name: "c", payload: null, coalesce: false }, undefined)).toThrow(
    expect.objectContaining({ code: "EVENT_QUEUE_FULL" }),
  );
  waiting.close(new NodeError("CLOSED", "closed"));
  expect(new Set(await Promise.all(calls))).toEqual(new Set(["CLOSED"]));
});
