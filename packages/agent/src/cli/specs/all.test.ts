/** Rules for all entries in the list of commands. */
import { expect, test } from "vitest";
import { COMMAND_SPECS } from "../../../test/composed.ts";

test("sorted by name, without duplicates", () => {
  const names = COMMAND_SPECS.map(({ name }) => name);
  expect(names).toEqual([...new Set(names)].sort());
  // All commands of Serf.
  const serf =
    "agent event force-leave info join keygen keys leave members monitor query reachability rtt tags version";
  expect(names).toEqual(expect.arrayContaining(serf.split(" ")));
});

test.each(COMMAND_SPECS.flatMap((spec) => [spec, ...(spec.verbs ?? [])]))(
  "$name: the help fits its width, and each flag appears once",
  ({ about, flags }) => {
    expect(about.split("\n").filter((line) => line.length > 110)).toEqual([]);
    expect(new Set(flags.map(({ name }) => name)).size).toBe(flags.length);
  },
);
