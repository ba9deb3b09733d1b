/** Members, rings, keys and counters: after healing, all members agree, and on the right values. */
import { isDeepStrictEqual } from "node:util";
import { hasStateFile, NAMES, nameOf } from "../events.ts";
import {
  always,
  type Checker,
  type EventOf,
  eventually,
  groupBy,
  type History,
  hasSucceeded,
  NEVER,
  type Violation,
} from "../history.ts";

type View = EventOf<"view">;

export const checkState: Checker = function* (history) {
  const views = [...new Map(history.all("view").map((view) => [view.process, view])).values()];
  const at = history.events.at(-1)!.at;
  if (views.length !== NAMES.length || views.some(({ alive }) => alive.length !== NAMES.length))
    yield eventually(
      "members: not all alive",
      at,
      views.map(({ process, alive }) => [process, alive]),
    );
  for (const field of ["owners", "shared", "count"] as const)
    if (views.some((view) => !isDeepStrictEqual(view[field], views[0]![field])))
      yield eventually(
        `state: different ${field}`,
        at,
        views.map((view) => [view.process, view[field]]),
      );
  yield* checkOwnKeys(views, history);
  yield* checkSharedKeys(views, history);
  yield* checkCounter(views, history);
};

/** A member has only the keys that its latest process has set. */
function* checkOwnKeys(views: readonly View[], history: History): Iterable<Violation> {
  for (const { process } of views) {
    const last = history.callsOf("own").findLast((call) => call.process === process);
    const wanted = [[`born ${process}`, true], ...(last ? [["last", last.id]] : [])];
    for (const view of views) {
      const found = view.own[nameOf(process)];
      if (!isDeepStrictEqual(found, wanted))
        yield eventually("state: own keys", view.at, { on: view.process, found, wanted });
    }
  }
}

/** A key's value is no older than the last write of a process that still runs. Writes within a second count as concurrent. */
function* checkSharedKeys(views: readonly View[], history: History): Iterable<Violation> {
  for (const [key, writes] of groupBy(history.callsOf("shared"), (write) => write.key)) {
    const safe = writes.findLast(
      (write) => hasSucceeded(write) && !write.deletes && history.stoppedAt(write.process) === NEVER,
    );
    if (!safe) continue;
    const allowed = writes
      .filter(({ end }) => (end?.at ?? NEVER) >= safe.at - 1000)
      .map(({ deletes, id }) => (deletes ? undefined : id));
    for (const { process, at, shared } of views) {
      const value = new Map(shared).get(key) as string | undefined;
      if (!allowed.includes(value))
        yield eventually("state: stale shared key", at, `${process} has ${key} = ${value}, older than ${safe.id}`);
    }
  }
}

/** The sum has each addition at most once, and surely those that a state file or a running process holds. */
function* checkCounter(views: readonly View[], history: History): Iterable<Violation> {
  const adds = history.callsOf("add");
  const safe = adds.filter(
    (add) => hasSucceeded(add) && (hasStateFile(nameOf(add.process)) || history.stoppedAt(add.process) === NEVER),
  );
  for (const { process, at, count } of views)
    if (count < safe.length || count > adds.length)
      yield eventually("counter: sum", at, `${process} has ${count}, not ${safe.length} to ${adds.length}`);
  for (const [process, reads] of groupBy(history.all("count"), (read) => read.process))
    for (const [i, { at, count }] of reads.entries())
      if (i > 0 && count < reads[i - 1]!.count)
        yield always("counter: falls", at, `${process} reads ${reads[i - 1]!.count}, then ${count}`);
}
