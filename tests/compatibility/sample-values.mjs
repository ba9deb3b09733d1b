// @ts-check
/** A value of each kind that the releases from 0.14.0 on store. Their archives hold exactly these, so a new kind needs a further list. */
export const sampleValues = {
  json: { text: "2020-01-01T00:00:00.000Z", list: [1.5, null, true] },
  bytes: Buffer.of(0, 10, 255),
  date: new Date("2020-01-01T00:00:00.000Z"),
  invalidDate: new Date(Number.NaN),
  bigint: -(2n ** 70n),
  numbers: [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, -0],
  gaps: [undefined, null],
  set: new Set(["admin", 5n]),
  map: new Map([[new Date(1), new Set([Buffer.of(7)])]]),
  rows: [{ at: new Date(1) }, { at: new Date(2) }, { at: "1970-01-01T00:00:00.003Z" }],
  arrayBuffer: Uint8Array.of(1, 2).buffer,
  dataView: new DataView(Uint8Array.of(3).buffer),
  typedArrays: [
    Int8Array.of(-1),
    Uint8ClampedArray.of(255),
    Int16Array.of(-2),
    Uint16Array.of(2),
    Int32Array.of(-3),
    Uint32Array.of(3),
    Float32Array.of(0.5),
    Float64Array.of(0.1),
    BigInt64Array.of(-4n),
    BigUint64Array.of(4n),
  ],
};
