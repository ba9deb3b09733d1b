import { expect, onTestFinished, test, vi } from "vitest";
import { ChangeWait } from "./change-wait.ts";
import { systemTime } from "./scheduler.ts";

test("a change ends the present wait, and no later one", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const wait = new ChangeWait();
  for (let changes = 0; changes < 2; changes++) {
    const onEnd = vi.fn();
    void wait.next(systemTime, 2000, new AbortController().signal).then(onEnd);
    await vi.advanceTimersByTimeAsync(1000);
    expect(onEnd).not.toHaveBeenCalled();
    wait.notify();
    await vi.advanceTimersByTimeAsync(0);
    expect(onEnd).toHaveBeenCalled();
  }
});
