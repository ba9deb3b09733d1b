/** Runs the program of `tests/owner-model` in a member, and chooses its calls. */
import { setTimeout as sleep } from "node:timers/promises";
import type { HearsayNode } from "hearsay";
import { KEYS, PARTS } from "../../tests/owner-model/facts.ts";
import { type OwnerCall, type OwnerLibrary, OwnerProgram } from "../../tests/owner-model/program.ts";
import { DOCUMENT_TAGS, type Recorder } from "./events.ts";
import type { Random } from "./random.ts";

export type Work = readonly [perSecond: number, call: () => unknown];

export function ownerWork(
  node: HearsayNode,
  library: OwnerLibrary,
  process: string,
  random: Random,
  record: Recorder,
): Work[] {
  const program = new OwnerProgram(node, library, {
    process,
    parts: PARTS,
    tags: DOCUMENT_TAGS,
    saveMs: 300,
    record: (fact) => record({ type: "owner", fact }),
    sleep,
    wallNow: Date.now,
  });
  const work = (perSecond: number, call: OwnerCall, times = [0]): Work => [
    perSecond,
    () => program.call(call, random.pick(KEYS), random.pick(times)),
  ];
  return [
    [5, () => program.recordMembers()],
    work(2, "edit", [0, 0, 20, 200]),
    work(4, "get"),
    work(1, "fetch", [0, 300, 1500]),
    work(0.3, "set", [0, 0, 2000]),
    work(0.15, "delete"),
    work(0.01, "clear"),
  ];
}
