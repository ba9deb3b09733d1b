/** The frames of Socket.IO servers with `isolate`. The machine bounds the frames that wait for the main thread. */

import type { Collector, Copy, Link } from "@hearsay/node/port/feature";
import type { Notice, Outgoing } from "../protocol/frames.ts";
import type { FramePort, FrameService } from "./frame-service.ts";

/** A message between threads would carry the whole buffer of which a frame is a part. */
const detached = ([member, frame]: Notice): Notice => (frame ? [member, new Uint8Array(frame)] : [member]);

export function collect(service: FrameService): Collector<Notice[]> {
  return {
    onMessage: (frames: Outgoing[]) => service.send(frames),
    isDue: () => service.machine.hasNotices,
    take: () => service.machine.takeNotices().map(detached),
  };
}

export function copy(link: Link): (FramePort & Copy<readonly Notice[]>) | undefined {
  if (!link.settings.isExtended) return undefined;
  let received: readonly Notice[] = [];
  return {
    send: (frames) => link.tell(frames.map(detached)),
    onNotices: undefined,
    apply(notices) {
      received = notices;
    },
    report() {
      const notices = received;
      received = [];
      this.onNotices?.(notices);
    },
  };
}
