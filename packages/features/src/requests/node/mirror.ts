/** Requests with `isolate`. No notice is dropped: the machine's limits bound their number. */

import { performance } from "node:perf_hooks";
import type { Collector, Copy, Link } from "@hearsay/node/port/feature";
import type { Command, Notice } from "../protocol/requests.ts";
import type { RequestPort } from "./request-service.ts";

/** A message between threads would carry the whole buffer of which a value is a part. */
const detached = <T extends Command | Notice>(item: T): T =>
  item[2] ? (Object.assign([...item], { 2: new Uint8Array(item[2]) }) as never) : item;

/** `sentAt` is by the worker's clock, which has another origin in some runtimes. The quickest batch gives the offset. */
type Batch = readonly [notices: readonly Notice[], sentAt: number];

export function collect(service: RequestPort): Collector<Batch> {
  let hasSentClock = false;
  const waiting: Notice[] = [];
  service.onNotices = (notices) => {
    for (const notice of notices) waiting.push(detached(notice));
  };
  return {
    onMessage: (commands: Command[]) => service.submit(commands),
    isDue: () => waiting.length > 0 || !hasSentClock,
    take(now) {
      hasSentClock = true;
      return [waiting.splice(0), now];
    },
  };
}

export function copy(link: Link): (RequestPort & Copy<Batch>) | undefined {
  if (!link.settings.isExtended) return undefined;
  let received: readonly Notice[] = [];
  return {
    submit: (commands) => link.tell(commands.map(detached)),
    onNotices() {},
    // The worker reads the sockets on time.
    lateMs: () => 0,
    clockOffsetMs: Number.POSITIVE_INFINITY,
    apply([notices, sentAt]) {
      this.clockOffsetMs = Math.min(this.clockOffsetMs, performance.now() - sentAt);
      received = notices;
    },
    report() {
      const notices = received;
      received = [];
      this.onNotices(notices);
    },
  };
}
