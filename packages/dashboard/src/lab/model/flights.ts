/** Messages on their way across the picture. Their times follow the picture's clock, which stands still during a pause. */
import type { Content } from "@hearsay/experiments/lab/index";
import { messageColumns } from "../simulator/protocol.ts";

export interface Flight {
  readonly from: number;
  readonly to: number;
  readonly content: Content;
  /** Picture time: ms. */
  readonly startsAt: number;
  readonly lastsMs: number;
  readonly isLost: boolean;
}

/** A message is seen at least for this time, however fast the virtual time passes: ms. */
const shortestMs = 350;
/** A lost message disappears on the way. */
const lostMs = 500;

/** @param base virtual and picture time of the same moment, and virtual time per picture time */
export function flightsOf(
  messages: Float64Array,
  base: { readonly virtual: number; readonly picture: number; readonly speed: number },
): Flight[] {
  const flights: Flight[] = [];
  for (let at = 0; at < messages.length; at += messageColumns) {
    const [from, to, content, sentAt, arrivesAt] = messages.subarray(at, at + messageColumns) as unknown as number[];
    const isLost = Number.isNaN(arrivesAt);
    flights.push({
      from: from!,
      to: to!,
      content: content as Content,
      startsAt: base.picture + Math.max(0, sentAt! - base.virtual) / base.speed,
      lastsMs: isLost ? lostMs : Math.max(shortestMs, (arrivesAt! - sentAt!) / base.speed),
      isLost,
    });
  }
  return flights;
}
