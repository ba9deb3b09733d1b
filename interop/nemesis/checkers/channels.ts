/** Channels: passes each subscription's messages from each sender to the model in `tests/channel-model.ts`. */
import { breachesOf, type Delivery, type Publication } from "../../../tests/channel-model.ts";
import { NAMES, nameOf, retainedBy } from "../events.ts";
import { separates } from "../faults.ts";
import { always, type Checker, eventually, groupBy, hasSucceeded, NEVER } from "../history.ts";

/** A subscriber that a fault has separated from others may not be heard for this long afterwards: ms. */
const RECOVERY_MS = 5000;

interface Reading extends Delivery {
  readonly living: readonly string[] | undefined;
}

export const checkChannels: Checker = function* (history) {
  const exitedAt = new Map(history.all("exit").map(({ of, at }) => [of, at]));
  const publications = history.callsOf("publish").map((call) => ({
    name: call.id,
    channel: call.channel,
    process: call.process,
    calledAt: call.at,
    settledAt: call.end?.at ?? exitedAt.get(call.process) ?? NEVER,
    isResolved: hasSucceeded(call),
  }));
  const byId = new Map(publications.map((publication) => [publication.name, publication]));
  const bySender = groupBy(publications, ({ channel, process }) => `${channel} ${nameOf(process)}`);
  const receipts = groupBy(history.all("message"), ({ id }) => id ?? "");
  const streams = groupBy(history.all("message"), ({ process, channel, from }) => `${process} ${channel} ${from}`);
  const separations = history.all("healed").filter(({ kind }) => separates(kind));

  const isReachable = (holder: string, { at, living }: Reading) =>
    (living?.includes(nameOf(holder)) ?? true) &&
    !separations.some((fault) => fault.since < at && at < fault.at + RECOVERY_MS) &&
    history.stalledMs(holder, at - RECOVERY_MS, at) < 1000;

  for (const { process, channel, at: begunAt } of history.all("subscribe")) {
    const hasHolder = (message: Publication, reading?: Reading) => {
      const until = reading?.at ?? Number.MAX_VALUE;
      if (history.stoppedAt(message.process) > until) return true;
      return (receipts.get(message.name) ?? []).some(
        (receipt) =>
          receipt.at < until &&
          history.stoppedAt(receipt.process) > until &&
          (!reading || isReachable(receipt.process, reading)),
      );
    };
    const ready = history.all("ready").find((event) => event.process === process && event.channel === channel);
    for (const sender of NAMES) {
      const messages = streams.get(`${process} ${channel} ${sender}`) ?? [];
      const breaches = breachesOf<Reading>({
        begunAt,
        readyAt: ready?.at ?? NEVER,
        isOpen: history.stoppedAt(process) === NEVER,
        spansZones: false,
        retained: retainedBy(history.plan),
        publications: bySender.get(`${channel} ${sender}`) ?? [],
        deliveries: messages.map((message) => ({ ...message, living: message.living, of: byId.get(message.id ?? "") })),
        hasHolder,
      });
      for (const { promise, at, text } of breaches)
        yield (promise === "never delivered" ? eventually : always)(
          `channels: ${promise}`,
          at,
          `${process} in ${channel} ${text}`,
        );
    }
  }
};
