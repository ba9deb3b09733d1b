import { expect, test } from "vitest";
import { NameTable } from "./name-table.ts";
import { PeerList } from "./peer-list.ts";
import { Rng } from "./rng.ts";

test.each([20, 1000])("a list of about %i has the added members, and a short one keeps their order", (size) => {
  const [names, rng] = [new NameTable(), new Rng(size)];
  const list = new PeerList<string>(names, String);
  const model: string[] = [];
  for (let step = 0; step < 3 * size; step++) {
    if (model.length > size || (step > size && rng.float() < 0.5)) {
      const [name] = model.splice(rng.below(model.length), 1);
      if (name === undefined) continue;
      list.remove(name);
      names.release(names.find(name));
    } else {
      names.acquire(`n${step}`);
      list.add(`n${step}`);
      model.push(`n${step}`);
    }
  }
  expect(list.isShort).toBe(size === 20);
  if (list.isShort) expect(list.items).toEqual(model);
  else expect([...list.items].sort()).toEqual(model.sort());
});
