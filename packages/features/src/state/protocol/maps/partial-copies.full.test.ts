import { Rng } from "@hearsay/core";
import { expect, it } from "vitest";
import { decodeStateMessage } from "../codec/decode.ts";
import { MessageBuilder } from "../codec/encode.ts";
import { type OwnerDelta, requestHead, Section, type StateMessage } from "../codec/messages.ts";
import { OwnerMap } from "./owner-map.ts";
import { packDelta } from "./packing.ts";

function partFor(source: OwnerMap, copy: OwnerMap, writes: number): OwnerDelta | undefined {
  const from = source.neededFrom(copy.line());
  const packed = from === undefined ? undefined : packDelta(source, from, 1e6, writes, 0);
  if (!packed) return undefined;
  const builder = new MessageBuilder(2e6);
  builder.add(Section.deltas, packed.bytes);
  return (decodeStateMessage(builder.finish(requestHead), 100) as StateMessage).deltas[0];
}

it("copies that arrive in late parts, from any peer, keep no deleted key", () => {
  for (let seed = 1; seed <= 1000; seed++) {
    const rng = new Rng(seed);
    const maps = Array.from({ length: 4 }, () => new OwnerMap("a", 1));
    const owner = maps[0]!;
    const flying: [OwnerMap, OwnerDelta | undefined][] = [];
    const apply = (copy: OwnerMap, delta: OwnerDelta | undefined) => {
      if (delta) copy.apply(delta, 1000, 0, () => {});
      copy.collect(-1, 1 + rng.below(6));
      if (copy.maxVersion === owner.maxVersion && copy.hash !== owner.hash) expect.fail(`seed ${seed}`);
    };
    for (let step = 0; step < 300; step++) {
      if (rng.below(2 + (seed % 4)) === 0)
        owner.write(`k${rng.below(20)}`, rng.below(2) ? Uint8Array.of(step) : null, 0);
      owner.collect(-1, 3);
      const copy = maps[1 + rng.below(3)]!;
      flying.push([copy, partFor(maps[rng.below(4)]!, copy, 1 + rng.below(4))]);
      if (flying.length > seed % 7) apply(...flying.splice(rng.below(flying.length), 1)[0]!);
    }
    for (const copy of maps.slice(1)) {
      apply(copy, partFor(owner, copy, 1000));
      expect(copy.hash).toBe(owner.hash);
    }
  }
});
