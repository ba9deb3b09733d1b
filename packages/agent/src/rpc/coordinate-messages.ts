/** The answer to `get-coordinate`: a member's network coordinate, or that it is unknown. */
import type { Coordinate } from "@hearsay/node/api/serf-api";
import { type Reader, Writer } from "@hearsay/wire";
import { decodeStruct, EncodedBody } from "./messages.ts";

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

/** Undefined if the agent does not know the coordinate. Throws RefusedRequest. */
export function decodeCoordinate(bytes: Uint8Array): Coordinate | undefined {
  let coordinate: Coordinate = { vec: [], error: 0, adjustment: 0, height: 0 };
  let ok = false;
  decodeStruct(bytes, ["Coord", "Ok"], (field, reader) => {
    if (field === 0) coordinate = readCoordinate(reader);
    else ok = reader.bool();
  });
  return ok ? coordinate : undefined;
}

function readCoordinate(reader: Reader): Coordinate {
  let vec: readonly number[] = [];
  const floats = [0, 0, 0];
  reader.struct(["Vec", "Error", "Adjustment", "Height"], (field) => {
    if (field === 0) vec = readVec(reader);
    else floats[field - 1] = reader.float();
  });
  const [error, adjustment, height] = floats as [number, number, number];
  return { vec, error, adjustment, height };
}

function readVec(reader: Reader): readonly number[] {
  const vec: number[] = [];
  const count = reader.array();
  if (count > MAX_DIMENSIONS) reader.fail("field-range");
  for (let i = 0; i < count && reader.ok; i++) vec.push(reader.float());
  return vec;
}
