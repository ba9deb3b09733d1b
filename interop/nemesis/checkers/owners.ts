/** Hand-overs, the cache and scheduled jobs: gives the history to the checkers of `tests/owner-model`. */
import type { Disturbance, OwnerEvent } from "../../../tests/owner-model/facts.ts";
import { Timeline } from "../../../tests/owner-model/timeline.ts";
import { findingsOf } from "../../../tests/owner-model/verdict.ts";
import { NAMES, nameOf } from "../events.ts";
import type { Checker, History } from "../history.ts";

/** A longer stall counts as a pause: ms. */
const PAUSE_MS = 1000;
/** A process whose stalls fill most of this time is silent to its peers, and they to it: ms. */
const SILENCE_MS = 10_000;

export const checkOwners: Checker = (history) =>
  findingsOf(new Timeline(eventsOf(history), [...disturbancesOf(history)], history.events.at(-1)!.at));

function eventsOf(history: History): OwnerEvent[] {
  const lastSignAt = new Map(history.events.map(({ process, at }) => [process, at]));
  const events = history.all("owner").map(({ fact, at, process }): OwnerEvent => ({ ...fact, at, process }));
  for (const { process, at, end } of history.callsOf("leave")) {
    events.push({ type: "leaving", process, at });
    if (end) events.push({ type: "left", process, at: end.at });
  }
  // The timeline ignores the kill of a process that has left.
  for (const { of, at } of history.all("stop"))
    events.push({ type: "killed", process: of, at: Math.max(at, lastSignAt.get(of) ?? 0) + 0.001 });
  return events.sort((a, b) => a.at - b.at);
}

function* disturbancesOf(history: History): Iterable<Disturbance> {
  for (const { process, since, at } of history.all("stall")) {
    yield { kind: at - since > PAUSE_MS ? "pause" : "delay", members: [nameOf(process)], from: since, to: at };
    // One long stall is only a pause.
    const isStarved = at - since > PAUSE_MS && history.stalledMs(process, since - SILENCE_MS, since) > 0.8 * SILENCE_MS;
    if (isStarved) yield { kind: "partition", members: [], from: since - SILENCE_MS, to: at };
  }
  for (const { kind, hosts, at: from } of history.all("fault")) {
    const to = history.all("healed").find((healed) => healed.kind === kind && healed.at > from)?.at ?? from;
    const members = hosts.map((host) => NAMES[host]!);
    if (kind === "pause") yield { kind, members: members.slice(0, 1), from, to };
    else if (kind === "link") yield { kind: "cut", members, from, to };
    else if (["busy", "loss", "reset", "thin"].includes(kind)) yield { kind: "delay", members: [], from, to };
    // The firewall's rules change one by one, so the sides are not clear.
    else if (["alone", "split", "deaf", "mute", "nat"].includes(kind))
      yield { kind: "partition", members: [], from, to };
  }
}
