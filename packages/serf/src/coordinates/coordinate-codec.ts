/**
 * Encodes and decodes network coordinates, the payload of acks: a version byte, then a MessagePack map. All implementations
 * write the same 130 bytes except for the values of the floats. Every probe costs one encoding and one decoding, so this form
 * has a fast path. Other forms are read by the lenient MessagePack reader.
 */
import { field, Writer } from "@hearsay/wire";
import { type Coordinate, dimensions, freshCoordinate, isSound } from "./coordinate.ts";

/** First byte of a coordinate payload. */
const version = 1;

const anyForm = field.struct<Coordinate>({
  // One surplus number is kept: `isSound` then refuses the vector.
  vec: field.firstOf(field.float, dimensions + 1),
  error: field.float,
  adjustment: field.float,
  height: field.float,
});

/** The usual form, a template, and the offsets of its floats. Never changed. */
const form = encode(freshCoordinate());
const adjustmentAt = 14;
const errorAt = 29;
const heightAt = 45;
const vecAt = 59;
/** Bytes from one float of the vector to the next. */
const stride = 9;

const fixedBytes: readonly number[] = Array.from(form.keys()).filter((i) => !isFloat(i));

/** Holds a coordinate in the usual form while it is written or read. Only its numbers ever change. */
const scratch = form.slice();
const view = new DataView(scratch.buffer);

/** Returns 130 bytes, which the caller owns. `vec` must have `dimensions` numbers. */
export function encodeCoordinate({ vec, error, adjustment, height }: Coordinate): Uint8Array {
  view.setFloat64(adjustmentAt, adjustment);
  view.setFloat64(errorAt, error);
  view.setFloat64(heightAt, height);
  for (let i = 0; i < dimensions; i++) view.setFloat64(vecAt + stride * i, vec[i]!);
  return scratch.slice();
}

/** Undefined if the version is unknown, the payload malformed, or the coordinate invalid (`isSound`). */
export function decodeCoordinate(payload: Uint8Array): Coordinate | undefined {
  const coordinate = hasForm(payload) ? readForm(payload) : readAny(payload);
  return coordinate && isSound(coordinate) ? coordinate : undefined;
}

function hasForm(payload: Uint8Array): boolean {
  if (payload.length !== form.length) return false;
  for (let i = 0; i < fixedBytes.length; i++) if (payload[fixedBytes[i]!] !== form[fixedBytes[i]!]) return false;
  return true;
}

function readForm(payload: Uint8Array): Coordinate {
  scratch.set(payload);
  const vec = [0, 0, 0, 0, 0, 0, 0, 0];
  for (let i = 0; i < dimensions; i++) vec[i] = view.getFloat64(vecAt + stride * i);
  return {
    vec,
    error: view.getFloat64(errorAt),
    adjustment: view.getFloat64(adjustmentAt),
    height: view.getFloat64(heightAt),
  };
}

function readAny(payload: Uint8Array): Coordinate | undefined {
  return payload[0] === version ? field.decode(anyForm, payload, 1) : undefined;
}

function encode({ vec, error, adjustment, height }: Coordinate): Uint8Array {
  const writer = new Writer().byte(version).map(4);
  writer.text("Adjustment").float(adjustment);
  writer.text("Error").float(error);
  writer.text("Height").float(height);
  writer.text("Vec").array(vec.length);
  for (const x of vec) writer.float(x);
  return writer.finish();
}

function isFloat(at: number): boolean {
  const starts = [adjustmentAt, errorAt, heightAt, ...Array.from({ length: dimensions }, (_, i) => vecAt + stride * i)];
  return starts.some((start) => at >= start && at < start + 8);
}
