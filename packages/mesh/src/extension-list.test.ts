import { expect, test, vi } from "vitest";
import { ExtensionList } from "./extension-list.ts";
import { CapablePeers } from "./peers/capable-peers.ts";

test("the holders of all data are found with a few reads for each peer", () => {
  const [list, peers, count] = [new ExtensionList(), new CapablePeers(), 300];
  for (const letter of "sc") list.add({ letter });
  const endpoint = { address: "10.0.0.1", port: 1 };
  for (let i = 0; i < count; i++) peers.set({ name: `n${i}`, endpoint, can: ["sc", "s", "c"][i % 3]!, alive: true });
  let reads = 0;
  const counted = (names: readonly string[]) =>
    new Proxy(names, {
      get(target, key) {
        reads++;
        return Reflect.get(target, key);
      },
    });
  const lists = new Map([..."sc"].map((letter) => [letter, counted(peers.living(letter))]));
  vi.spyOn(peers, "living").mockImplementation((letter) => lists.get(letter)!);
  expect(list.holders(peers)).toEqual(Array.from({ length: count / 3 }, (_, i) => `n${3 * i}`));
  expect(reads).toBeLessThan(4 * count);
});

test("drops that begin after a calm are read, also from a later extension, in the order of the message types", () => {
  const list = new ExtensionList();
  const counts = { full: 0, malformed: 0 };
  list.add({ label: "high", types: [0xe5], drops: () => counts });
  list.add({ types: [0xe3] });
  expect(list.drops()).toEqual({});
  counts.malformed = 2;
  list.add({ label: "low", types: [0xe1], drops: () => ({ gap: 1 }) });
  expect(Object.entries(list.drops())).toEqual([
    ["low: gap", 1],
    ["high: malformed", 2],
  ]);
});
