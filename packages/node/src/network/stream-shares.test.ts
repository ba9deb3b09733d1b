import type { StreamRequest } from "@hearsay/core";
import { expect, test } from "vitest";
import { LARGEST_SHARE, StreamShares } from "./stream-shares.ts";

function setUp() {
  const open: StreamRequest[] = [];
  const shares = new StreamShares((request) => open.push(request));
  let id = 0;
  function add(port: number, count: number) {
    const to = { address: "127.0.0.1", port };
    for (let i = 0; i < count; i++) shares.add({ id: id++, kind: "user", to, timeoutMs: 1000, reply: false });
  }
  return { open, shares, add };
}

test("ten silent peers leave streams for another peer", () => {
  const { open, add } = setUp();
  add(7000, 1000);
  expect(open).toHaveLength(LARGEST_SHARE);
  for (let port = 7001; port < 7010; port++) add(port, 1000);
  add(8000, 3);
  expect(open.filter(({ to }) => to.port === 8000)).toHaveLength(3);
});

test.each([1, 5, 400])("the requests to %i peers are all dialled once, at most 256 at a time", (peers) => {
  const { open, shares, add } = setUp();
  for (let i = 0; i < peers; i++) add(7000 + i, 2000 / peers);
  const ended: number[] = [];
  while (open.length > 0) {
    expect(open.length).toBeLessThanOrEqual(256);
    const request = open.shift()!;
    ended.push(request.id);
    shares.release(request);
  }
  expect([ended.length, new Set(ended).size]).toEqual([2000, 2000]);
});
