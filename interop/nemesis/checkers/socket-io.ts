/** Socket.IO (docs/guides/socket-io.md): each server handles a call once, and a resolved question has the answer of each server that stayed. */
import { type Answers, nameOf } from "../events.ts";
import { always, type Checker, groupBy, hasSucceeded, inTime } from "../history.ts";

export const checkSocketIo: Checker = function* (history) {
  const questions = history.all("io-asked");
  for (const [, again] of groupBy(questions, ({ process, id }) => `${process} ${id}`).values())
    if (again) yield always("socket.io: twice", again.at, again);

  for (const call of history.callsOf("ask")) {
    if (!hasSucceeded(call)) continue;
    const endAt = call.end!.at;
    const { names, living } = call.end!.value as Answers;
    const hasServed = (name: string) =>
      history
        .all("io-ready")
        .some(
          ({ process, at }) => nameOf(process) === name && at < call.at - 1000 && history.stoppedAt(process) > endAt,
        );
    const hasChanged = (name: string) =>
      history
        .all("member")
        .some(
          (event) =>
            event.process === call.process &&
            event.name === name &&
            event.at > call.at - 5000 &&
            event.at < endAt + 5000,
        );
    const isOwed = (name: string) => hasServed(name) && !hasChanged(name);
    if (new Set(names).size < names.length) yield always("socket.io: answered twice", call.at, call);
    if (living.some((name) => !names.includes(name) && isOwed(name)))
      yield inTime("socket.io: answer missing", call.at, call);
  }
};
