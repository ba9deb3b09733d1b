import { expect, test, vi } from "vitest";
import { NoticeCopies, newcomerMs } from "./notice-copies.ts";
import type { RemoteView } from "./remote-view.ts";
import type { LevelsHost } from "./types.ts";

/** A bridge that knows of a lost zone. `join` returns the members that get a copy of its notice. */
function start() {
  const host = { upper: {}, lower: { scope: { peers: { living: () => ["b", "c"] } } } } as unknown as LevelsHost;
  const copies = new NoticeCopies("a", 3, host, { notice: { lostSince: [0] } } as unknown as RemoteView);
  const send = vi.spyOn(copies, "send").mockImplementation(() => {});
  let now = 0;
  function join(name: string): readonly string[] {
    send.mockClear();
    copies.onJoined(name, now);
    now += newcomerMs;
    copies.handleTimeout(now);
    return send.mock.calls.flatMap(([names]) => names);
  }
  return { copies, join };
}

test("a member is a newcomer until it has got one copy", () => {
  const { copies, join } = start();
  expect([join("b"), join("c")]).toEqual([["b"], ["c"]]);
  expect(copies.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("a member counts as failed until it returns or is removed", () => {
  const { copies, join } = start();
  for (const name of ["b", "c"]) copies.onFailed(name);
  copies.onRemoved("c");
  expect([join("b"), join("b"), join("c")]).toEqual([[], ["b"], ["c"]]);
});
