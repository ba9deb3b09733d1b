/** The processes: none crashes, and descriptors and memory return to their level. */
import { retainedBy } from "../events.ts";
import { always, type Checker, type EventOf, eventually, groupBy, type History } from "../history.ts";

const MIB = 2 ** 20;
/** In a storm of this length, the retained messages have reached their limits before its second half: seconds. */
const LONG_SECONDS = 1200;
/** Growth from the third to the last quarter of a long storm that the sizes of the retained messages can explain: bytes. */
const NOISE_BYTES = 2 * MIB;

export const checkProcesses: Checker = function* (history) {
  for (const { process, at, text } of history.all("crash")) yield always("processes: crash", at, `${process} ${text}`);
  for (const { of, at, status } of history.all("exit"))
    if (history.stoppedAt(of) > at) yield always("processes: crash", at, `${of} has ended by itself with ${status}`);

  const usages = history.all("usage");
  const before = usages.filter(({ at }) => at < history.beginOf("deploy"));
  const most = (field: "descriptors" | "heapBytes") => Math.max(...before.map((usage) => usage[field]));
  // Compiled code, and ten streams of retained messages of 2 kB each.
  const allowedBytes = most("heapBytes") + 12 * MIB + 10 * 2000 * retainedBy(history.plan);
  const atRest = usages.filter(({ at }) => at > history.beginOf("rest"));
  for (const [process, samples] of groupBy(atRest, (usage) => usage.process)) {
    const { at, descriptors, heapBytes } = samples.at(-1)!;
    if (descriptors > most("descriptors") + 2)
      yield eventually(
        "processes: descriptors",
        at,
        `${process} has ${descriptors}; at most ${most("descriptors")} before the faults`,
      );
    if (heapBytes > allowedBytes)
      yield eventually(
        "processes: heap",
        at,
        `${process} has ${heapBytes} bytes; at most ${most("heapBytes")} before the faults`,
      );
  }

  const [, , third, last] = heapByQuarter(history);
  if (history.plan.seconds >= LONG_SECONDS && !(last! <= third! + NOISE_BYTES))
    yield always(
      "processes: memory grows",
      history.beginOf("calm"),
      `the heap of n0 has grown from ${third} to ${last} bytes`,
    );
};

/** The median heap of the member that is never ended, in each quarter of the storm. Undefined for a quarter without a sample. */
export function heapByQuarter(history: History): (number | undefined)[] {
  const begin = history.beginOf("storm");
  const quarterOf = ({ at }: EventOf<"usage">) => Math.floor((4 * (at - begin)) / (history.beginOf("calm") - begin));
  const samples = history.all("usage").filter(({ process }) => process === "n0.1");
  return [0, 1, 2, 3].map((quarter) => {
    const sizes = samples.filter((usage) => quarterOf(usage) === quarter).map(({ heapBytes }) => heapBytes);
    return sizes.sort((a, b) => a - b)[sizes.length >> 1];
  });
}
