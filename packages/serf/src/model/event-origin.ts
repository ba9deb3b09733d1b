/**
 * Origin of a user event that crosses zones: an additional field of Serf's message. Serf's agents ignore the field, and gossip
 * the message unchanged. Two nodes may put the same event into one pool, so receivers recognise it by its id.
 */
import { field, type Reader, type Writer } from "@hearsay/wire";

export interface EventOrigin {
  /** Number of the event, which no other event has: 1 … 2^53 - 1. */
  readonly id: number;
  /** How far the event spreads: "all", to all zones; "region", to the zones of its region. Others are not relayed. */
  readonly scope: string;
  /** Zone of the node that sent the event. */
  readonly zone: string;
  /** Region of that node. Only with the scope "region". */
  readonly region?: string;
  /**
   * The event's age when it entered the WAN pool: whole ms. Only in that pool. In the message's own
   * field `Age`, it would make a restarted bridge withhold the event from its whole zone.
   */
  readonly priorAgeMs?: number;
}

/** A user event that crosses zones. */
export interface CrossingEvent {
  readonly name: string;
  readonly payload: Uint8Array | null;
  readonly coalesce: boolean;
  readonly origin: EventOrigin;
  /** See `UserEvent.ageMs`. */
  readonly ageMs?: number;
}

/** Longest accepted scope and zone: characters. */
const maxTextLength = 64;

const originTable = field.struct({
  id: { name: "ID", read: field.u53 },
  scope: field.text,
  zone: field.text,
  region: { read: field.text, missing: undefined },
  priorAgeMs: field.u53,
});

export function writeOrigin(writer: Writer, { id, scope, zone, region, priorAgeMs }: EventOrigin): void {
  const hasAge = priorAgeMs !== undefined;
  const hasRegion = hasAge || region !== undefined;
  writer.text("Origin").array(3 + Number(hasRegion) + Number(hasAge));
  writer.uint(id).text(scope).text(zone);
  if (hasRegion) writer.text(region ?? "");
  if (hasAge) writer.uint(priorAgeMs);
}

/** Undefined for nil. Values out of range make the reader fail. */
export function readOrigin(reader: Reader): EventOrigin | undefined {
  if (reader.tryNil()) return undefined;
  const { id, scope, zone, region, priorAgeMs } = originTable(reader);
  if (id === 0 || [scope, zone, region ?? ""].some(({ length }) => length > maxTextLength)) reader.fail("field-range");
  return { id, scope, zone, ...(region && { region }), ...(priorAgeMs > 0 && { priorAgeMs }) };
}
