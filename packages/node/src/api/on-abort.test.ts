import { getEventListeners } from "node:events";
import { expect, test, vi } from "vitest";
import { onAbort } from "./on-abort.ts";

test("the signal calls the listeners that have not stopped, and keeps none", () => {
  const controller = new AbortController();
  const listening = vi.fn();
  const stopped = vi.fn();
  onAbort(controller.signal, listening);
  const stopListening = onAbort(controller.signal, stopped);
  stopListening();
  controller.abort();
  expect(listening).toHaveBeenCalledOnce();
  expect(stopped).not.toHaveBeenCalled();
  expect(getEventListeners(controller.signal, "abort")).toEqual([]);
});

test("any number of callers share one listener, until the last one stops", () => {
  const { signal } = new AbortController();
  for (let round = 0; round < 2; round++) {
    for (const stopListening of Array.from({ length: 100 }, () => onAbort(signal, () => {}))) {
      expect(getEventListeners(signal, "abort")).toHaveLength(1);
      stopListening();
    }
    expect(getEventListeners(signal, "abort")).toEqual([]);
  }
});
