/** The limits of the cases in which the model of channels excuses a wrong `missed` or an old message. */
import { expect, test } from "vitest";
import { breachesOf, type Publication } from "./channel-model.ts";

interface Case {
  /** Messages by process and sequence number, as in "a1 a2 b1". */
  readonly old?: string;
  readonly owed: string;
  /** The messages that a member has received, and has dropped since. */
  readonly held?: string;
  readonly received: string;
  readonly spansZones?: boolean;
  readonly beginsAtRetained?: boolean;
}

/** The values of `missed` that the model accepts for the last received message. */
function acceptedCounts({
  old,
  owed,
  held = "",
  received,
  spansZones = false,
  beginsAtRetained = false,
}: Case): number[] {
  const publish = (names: string | undefined, from: number): Publication[] =>
    (names?.split(" ") ?? []).map((name, i) => {
      return { name, process: name[0]!, calledAt: from + i, settledAt: from + i, isResolved: true };
    });
  const publications = [...publish(old, 0), ...publish(owed, 20_000)];
  const names = received.split(" ");
  return [0, 1, 2, 3, 4, 5].filter((missed) => {
    const deliveries = names.map((name, i) => ({
      of: publications.find((one) => one.name === name),
      at: 30_000,
      seq: Number(name[1]),
      missed: i === names.length - 1 ? missed : 0,
      restarted: i > 0 && names[i - 1]![0] !== name[0],
    }));
    const hasHolder = ({ name }: Publication) => held.includes(name);
    const times = { begunAt: 10_000, readyAt: 10_000 };
    const stream = { ...times, isOpen: false, spansZones, retained: 1, publications, deliveries, hasHolder };
    return [...breachesOf({ ...stream, beginsAtRetained })].length === 0;
  });
}

test.each<[string, Case, number[]]>([
  ["the unknown end of a process may be uncounted", { owed: "a1 a2 a3 b1", received: "a1 b1" }, [0, 1, 2]],
  ["a held message shows the earlier ones", { owed: "a1 a2 a3 a4 b1", held: "a3", received: "a1 b1" }, [2, 3]],
  ["a later process counts from its beginning", { owed: "a1 b1 b2 b3", received: "a1 b3" }, [2]],
  ["a first message without a witness may count less", { owed: "a1 a2 a3", received: "a3" }, [0, 1, 2]],
  ["a first message counts from a held one", { owed: "a1 a2 a3 a4", held: "a2", received: "a4" }, [2, 3]],
  ["a loss before the first message may count later", { old: "a1", owed: "a2 a3 a4", received: "a3 a4" }, [0, 1]],
  ["a loss with a witness may not count later", { owed: "a1 a2 a3", held: "a1", received: "a2 a3" }, []],
  ["no old message counts in one zone", { old: "a1 a2", owed: "a3 a4", held: "a3", received: "a4" }, [1]],
  [
    "old messages may add to a first loss between zones",
    { old: "a1 a2", owed: "a3 a4", received: "a4", spansZones: true },
    [0, 1, 2, 3],
  ],
  [
    "a known loss counts at least once between zones",
    { owed: "a1 a2 a3 b1", held: "a3", received: "a1 b1", spansZones: true },
    [1, 2],
  ],
  ["old messages alone are no loss between zones", { old: "a1 a2", owed: "a3", received: "a3", spansZones: true }, [0]],
  [
    "an old process does not add to a first loss between zones",
    { old: "a1 a2", owed: "b1 b2", received: "b2", spansZones: true },
    [0, 1],
  ],
  [
    "old messages do not add to a later loss between zones",
    { old: "a1 a2", owed: "a3 a4 a5", received: "a3 a5", spansZones: true },
    [1],
  ],
])("%s", (_, history, counts) => expect(acceptedCounts(history)).toEqual(counts));

test.each<[string, Partial<Case>, number[]]>([
  ["after a position that lacks its sender", { beginsAtRetained: true }, [0]],
  ["not otherwise", {}, []],
  ["not between zones either", { spansZones: true }, []],
])("an old message may arrive: %s", (_, circumstances, counts) => {
  expect(acceptedCounts({ old: "a1", owed: "b1", received: "a1", ...circumstances })).toEqual(counts);
});
