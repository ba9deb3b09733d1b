import { expect, test } from "vitest";
import { type Situation, type Way, wayOf } from "./way.ts";

const usual: Situation = {
  valueBytes: 100,
  packetBytes: 1200,
  hasTree: true,
  isOnTree: true,
  followsQuiet: false,
  isRewritten: false,
  isLinkSlow: false,
};

test.each<[Partial<Situation>, Way]>([
  [{}, "tree"],
  [{ isOnTree: false }, "tree"],
  [{ isRewritten: true }, "tree"],
  [{ hasTree: false }, "neighbours"],
  [{ hasTree: false, isLinkSlow: true }, "neighbours"],
  [{ followsQuiet: true }, "neighbours"],
  [{ followsQuiet: true, isLinkSlow: true }, "tree"],
  [{ followsQuiet: true, valueBytes: 1200 }, "neighbours"],
  [{ followsQuiet: true, valueBytes: 1201 }, "tree"],
  [{ valueBytes: 4096 }, "tree"],
  [{ valueBytes: 4097 }, "offer"],
  [{ valueBytes: 2000, hasTree: false }, "offer"],
  [{ valueBytes: 2000, isOnTree: false }, "offer"],
  [{ valueBytes: 2000, isRewritten: true }, "offer"],
])("a write with %o takes the way %s", (situation, way) => {
  expect(wayOf({ ...usual, ...situation })).toBe(way);
});
