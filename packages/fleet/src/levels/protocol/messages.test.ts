import { expect, test } from "vitest";
import { decodeNotice, decodeSummary, encodeNotice, encodeSummary, type Notice } from "./messages.ts";

const failures = Array.from({ length: 16 }, (_, i) => ({
  zone: "a",
  name: `node-${i}`,
  incarnation: i,
  wallMs: 1e12 + i,
  hasReturned: i % 2 > 0,
}));
const load = { name: "load", count: 3, mean: 0.5, variance: 0.25, min: -1, max: 1 };
const measured = { ...load, quality: { takenAt: -40_000, meanError: 0.0123, countError: 1 } };
const aggregates = [load, measured];
const notice: Notice = {
  zones: 300,
  members: 100_000,
  contacts: [{ address: "10.0.0.1", port: 8302 }],
  lost: ["b"],
  failures,
  aggregates,
  sizes: Array.from({ length: 32 }, (_, i) => ({ zone: `zone-${i}`, members: 333, region: undefined })),
  eventTime: 7,
  region: undefined,
  regions: [],
  regional: [],
};
/** The same with regions. */
const regional: Notice = {
  ...notice,
  sizes: notice.sizes.map((size, i) => ({ ...size, region: i === 0 ? undefined : `region-${i % 20}` })),
  region: "region-1",
  regions: Array.from({ length: 16 }, (_, i) => ({ region: `region-${i}`, zones: 15, members: 5000 })),
  regional: aggregates,
};

test("notices and summaries are read as they were written", () => {
  for (const one of [notice, regional, { ...regional, region: undefined }])
    expect(decodeNotice(encodeNotice(one, 9000))).toEqual(one);
  for (const own of [[], [measured]]) {
    const summary = { members: 333, failures, aggregates: [measured], regional: own };
    expect(decodeSummary(encodeSummary(summary))).toEqual(summary);
  }
});

test("a notice always fits its packet, and keeps the totals", () => {
  const long = { ...regional, lost: Array.from({ length: 100 }, (_, i) => `${i}`.padStart(63, "z")) };
  for (const size of [1300, 600, 200]) {
    const bytes = encodeNotice(long, size);
    expect(bytes.length).toBeLessThanOrEqual(size);
    expect(decodeNotice(bytes)).toMatchObject({ zones: 300, members: 100_000, eventTime: 7 });
  }
});

test("shortened and changed bytes never throw, and lists have limits", () => {
  const bytes = encodeNotice({ ...regional, sizes: regional.sizes.slice(0, 2) }, 9000);
  for (let i = 0; i < bytes.length; i++) {
    expect(decodeNotice(bytes.subarray(0, i))).toBeUndefined();
    for (const value of [0xc0, 0xdd]) {
      const changed = bytes.slice();
      changed[i] = value;
      const read = decodeNotice(changed);
      expect(read?.failures.length ?? 0).toBeLessThanOrEqual(16);
    }
  }
});

test("structures that lack their names are refused", () => {
  // Lists from the third field on: contacts, lost zones, failures, aggregates, sizes.
  for (const before of [0, 2, 3, 4]) {
    const notice = (last: readonly number[]) =>
      Uint8Array.from([0xf0, 0, 0x90 + 3 + before, 0, 0, ...new Array<number>(before).fill(0x90), ...last]);
    expect(decodeNotice(notice([0x90]))).toBeDefined();
    expect(decodeNotice(notice([0x91, 0x90]))).toBeUndefined();
  }
});

test("a summary with longer lists is read up to their limits, and long names are refused", () => {
  const many = <T>(one: T) => Array.from({ length: 40 }, () => one);
  const summary = {
    members: 1,
    failures: many(failures[0]!),
    aggregates: many(measured),
    regional: many(measured),
  };
  const read = decodeSummary(encodeSummary(summary))!;
  expect([read.failures.length, read.aggregates.length, read.regional.length]).toEqual([16, 8, 8]);
  const named = (length: number) =>
    decodeSummary(encodeSummary({ ...summary, aggregates: [{ ...measured, name: "n".repeat(length) }] }));
  expect([named(255) === undefined, named(256)]).toEqual([false, undefined]);
  const wrong = { ...measured, mean: Number.NaN };
  expect(decodeSummary(encodeSummary({ ...summary, aggregates: [wrong] }))).toBeUndefined();
});

test("the lists of a notice have limits", () => {
  const many = <T>(one: T) => Array.from({ length: 40 }, () => one);
  const long = {
    ...regional,
    contacts: many(regional.contacts[0]!),
    lost: many("x"),
    failures: many(failures[0]!),
    aggregates: many(aggregates[0]!),
    sizes: many(regional.sizes[1]!),
    regions: many(regional.regions[0]!),
    regional: many(aggregates[0]!),
  };
  const read = decodeNotice(encodeNotice(long, 1e6))!;
  const { contacts, lost, failures: failed, aggregates: all, sizes, regions, regional: own } = read;
  expect([contacts, lost, failed, all, sizes, regions, own].map((list) => list.length)).toEqual([
    5, 32, 16, 8, 32, 16, 8,
  ]);
});

test.each([{ takenAt: -200_000 }, { meanError: 0.25 }, { countError: 0.25 }])(
  "a full notice never hides %o",
  (flaw) => {
    const usual = { ...load, quality: { takenAt: -40_000, meanError: 0, countError: 0 } };
    const flawed = { ...load, quality: { ...usual.quality, ...flaw } };
    const full = { ...regional, aggregates: [flawed, usual], regional: [flawed, usual] };
    const read = Array.from({ length: 120 }, (_, i) => decodeNotice(encodeNotice(full, 5 * i))!);
    const lists = read.flatMap((one) => [one.aggregates, one.regional]).filter(({ length }) => length > 0);
    for (const [first] of lists) expect(first).toEqual(flawed);
    expect(lists).toContainEqual([flawed, load]);
  },
);
