/** Concurrent calls of an isolated node. Both sides run in the thread of the test, so the worker reads all calls in one turn. */

import { MessagePort } from "node:worker_threads";
import { expect, onTestFinished, test, vi } from "vitest";
import { loopback } from "../../../../tests/loopback.ts";
import { turns } from "../testing/fake-machine.ts";
import { createMirroredNode } from "../testing/mirrored-node.ts";

async function begin() {
  const node = await createMirroredNode({ name: "me", bind: `${loopback}:0` });
  onTestFinished(() => node.close());
  await node.ready();
  await turns();
  return node;
}

test("each call's events come before its answer, and its caller continues before the next call's events", async () => {
  const node = await begin();
  const seen: string[] = [];
  node.on("shared-change", ({ key, after }) => seen.push(`shared ${key}=${after}`));
  node.on("state-change", ({ key, after }) => seen.push(`own ${key}=${after}`));
  node.on("user-event", ({ name }) => seen.push(`event ${name}`));
  const calls = [
    () => node.shared.set("a", 1),
    () => node.userEvent("deploy"),
    () => node.shared.set("b", 1),
    () => node.counter("visits").add(),
    () => node.state.set("a", 1),
    () => node.shared.set("a", 2),
    () => node.counter("visits").add(Number.MAX_SAFE_INTEGER),
    () => node.shared.delete("b"),
  ];
  await Promise.all(
    calls.map((call, i) =>
      call().then(
        () => seen.push(`answer ${i}`),
        ({ code }) => seen.push(`${code} ${i}`),
      ),
    ),
  );
  expect(seen).toEqual([
    ...["shared a=1", "answer 0"],
    ...["event deploy", "answer 1"],
    ...["shared b=1", "answer 2"],
    "answer 3",
    ...["own a=1", "answer 4"],
    ...["shared a=2", "answer 5"],
    "COUNTER_OVERFLOW 6",
    ...["shared b=undefined", "answer 7"],
  ]);
});

test("an awaited write is readable at once, also among other callers", async () => {
  const node = await begin();
  const caller = async (key: string) => {
    for (let i = 1; i <= 5; i++) {
      await node.shared.set(key, i);
      expect(node.shared.get(key)).toBe(i);
      await node.counter(key).add();
      expect(node.counter(key).value()).toBe(BigInt(i));
      await node.state.set(key, i);
      expect(node.state.get(key)).toBe(i);
    }
    await node.counter(key).delete();
    expect(node.counters()).not.toContain(key);
    await node.shared.delete(key);
    expect(node.shared.get(key)).toBeUndefined();
  };
  await Promise.all(Array.from({ length: 16 }, (_, i) => caller(`key ${i}`)));
});

test("a watcher gets each of more concurrent writes than its buffer holds", async () => {
  const node = await begin();
  const values = Array.from({ length: 1100 }, (_, i) => i);
  const seen: unknown[] = [];
  void (async () => {
    for await (const { after } of node.shared.watch("key")) seen.push(after);
  })();
  await Promise.all(values.map((value) => node.shared.set("key", value)));
  expect(seen).toEqual(values);
});

test("concurrent calls share one message, and one batch for their counts", async () => {
  const node = await begin();
  const post = vi.spyOn(MessagePort.prototype, "postMessage");
  onTestFinished(() => post.mockRestore());
  await Promise.all(Array.from({ length: 50 }, (_, i) => [node.shared.set("key", i), node.counter("n").add()]).flat());
  const withAnswers = post.mock.calls.filter(([message]) => [message].flat().some(({ type }) => type === "answer"));
  expect(withAnswers).toHaveLength(1);
  expect(JSON.stringify(withAnswers).match(/counters zone/g)).toHaveLength(1);
});
