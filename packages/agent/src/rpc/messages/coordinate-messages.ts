/** The answer to `get-coordinate`: a member's network coordinate, or that it is unknown. */
import type { Coordinate } from "@hearsay/node/api/serf-api";
import { field, Writer } from "@hearsay/wire";
import { decoder, EncodedBody } from "./messages.ts";

/** Dimensions accepted from an agent. Serf uses eight. */
const MAX_DIMENSIONS = 64;

/** Undefined is sent as `Ok: false` with zeros. All numbers are encoded as floats, whole ones too, as Serf does. */
export function coordinateBody(coordinate: Coordinate | undefined): EncodedBody {
  const { adjustment, error, height, vec } = coordinate ?? { adjustment: 0, error: 0, height: 0, vec: null };
  const writer = new Writer({ dialect: "new" }).map(2).text("Coord").map(4);
  writer.text("Adjustment").float(adjustment).text("Error").float(error).text("Height").float(height).text("Vec");
  if (vec === null) writer.nil();
  else {
    writer.array(vec.length);
    for (const component of vec) writer.float(component);
  }
  return new EncodedBody(
    writer
      .text("Ok")
      .bool(coordinate !== undefined)
      .finish(),
  );
}

const coord = field.struct<Coordinate>({
  vec: field.list(field.float, MAX_DIMENSIONS),
  error: field.float,
  adjustment: field.float,
  height: field.float,
});
const decodeBody = decoder(field.struct({ coord, ok: field.bool }));

/** Undefined if the agent does not know the coordinate. Throws RefusedRequest. */
export function decodeCoordinate(bytes: Uint8Array): Coordinate | undefined {
  const body = decodeBody(bytes);
  return body.ok ? body.coord : undefined;
}
