/** Compares the index with a map that is sorted for each read. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { KeyIndex } from "./key-index.ts";

interface Entry {
  readonly key: string;
  readonly value: number;
}

function indexedMap() {
  const map = new Map<string, Entry>();
  const index = new KeyIndex(() => [...map.values()]);
  const put = (key: string, entry: Entry | undefined) => {
    index.update(key, map.has(key), entry);
    if (entry) map.set(key, entry);
    else map.delete(key);
  };
  return { map, index, put };
}

const shown = (entries: Iterable<Entry>) => Array.from(entries, ({ key, value }) => `${key}=${value}`).join();

test.each([1, 2, 3])("reads equal the model while the map grows, empties and grows again (seed %d)", (seed) => {
  const rng = new Rng(seed);
  const { map, index, put } = indexedMap();
  const keys = Array.from({ length: 800 }, (_, i) => `${["a", "ab", "\uffff", "😀"][i % 4]}${i}`).sort();
  const someKey = () => keys[rng.below(keys.length)]!;
  const model = (prefix: string, after = "") =>
    keys.flatMap((key) => (key.startsWith(prefix) && key > after && map.get(key)) || []);
  let step = 0;
  for (const writeShare of [0.9, 0.1, 0, 0.9]) {
    for (let round = 0; round < 60; round++) {
      const prefix = someKey().slice(0, rng.below(5));
      const after = [undefined, prefix, someKey(), `${someKey()}!`][rng.below(4)];
      const expected = model(prefix, after);
      const reader = index.select(prefix, after) as IterableIterator<Entry>;
      const first = reader.next();
      // Neighbouring keys, so that single chunks fill up or run empty.
      const start = rng.below(keys.length);
      for (const key of [someKey(), ...keys.slice(Math.max(0, start - rng.below(200)), start + 1)])
        put(key, rng.float() < writeShare ? { key, value: step++ } : undefined);
      expect(shown(first.done ? [] : [first.value, ...reader])).toBe(shown(expected));
      expect([index.size, shown(index.select())]).toEqual([map.size, shown(model(""))]);
    }
    if (writeShare === 0) for (const key of keys) put(key, undefined);
  }
});

test("a write and a small read look at a few dozen of 16,000 keys", () => {
  const { index, put } = indexedMap();
  let looks = 0;
  const write = (key: string) =>
    put(key, {
      value: 0,
      get key() {
        looks++;
        return key;
      },
    });
  expect([...index.select()]).toEqual([]);
  for (let i = 100_000; i < 116_000; i++) write(`user/${i}`);
  looks = 0;
  write("user/1012300");
  expect([index.size, [...index.select("user/10123")].length]).toEqual([16_001, 11]);
  expect(looks).toBeLessThan(100);
});
