/** The changes of the data of several zones that the worker collects for the main thread. */

import { expect, test } from "vitest";
import { CounterTable } from "../../counters/protocol/counter-table.ts";
import type { WideCalls } from "../../levels/node/wide-calls.ts";
import type { StoredShared } from "./state-port.ts";
import { WideMirror } from "./wide-mirror.ts";

test("first everything is sent, then only changes; counters from their first use on", () => {
  let updates = 0;
  const mirror = new WideMirror(() => updates++);
  const changed = (key: string) =>
    mirror.sharedChanged({ key, writer: "w", before: undefined, after: undefined, isLocal: false, time: new Date(0) });
  // A node without data of this scope.
  mirror.connect(undefined);
  changed("early");
  mirror.drained(0);
  expect([mirror.empty, mirror.take()]).toEqual([true, undefined]);

  const entries: StoredShared[] = ["a", "b"].map((key) => ({ key, value: Uint8Array.of(1), writer: "w", ms: 5 }));
  const wide = {
    table: undefined as CounterTable | undefined,
    getShared: (key: string) => entries.find((entry) => entry.key === key),
    sharedEntries: () => entries,
  };
  mirror.connect(wide as unknown as WideCalls);
  const nothing = { keys: [], shared: [], generations: [], phis: undefined, readings: [] };
  expect([mirror.empty, mirror.take()]).toEqual([false, { ...nothing, isWhole: true, shared: entries }]);
  expect([mirror.empty, mirror.take()]).toEqual([true, undefined]);
  updates = 0;
  changed("b");
  changed("deleted");
  expect([updates, mirror.take()]).toEqual([
    2,
    { ...nothing, isWhole: false, shared: [entries[1], { key: "deleted", value: undefined, writer: "w", ms: 0 }] },
  ]);
  wide.table = new CounterTable({ writer: "w", counterGeneration: 1 });
  wide.table.add("n", 2);
  updates = 0;
  mirror.drained(1000);
  expect([updates, mirror.take()?.generations]).toEqual([1, [wide.table.deltaOf(wide.table.ownId, 0)]]);
  mirror.lost();
  expect(mirror.take()).toEqual({ ...nothing, isWhole: true, shared: entries });
});
