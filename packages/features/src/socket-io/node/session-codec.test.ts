import fc from "fast-check";
import { expect, test } from "vitest";
import { decode, encode } from "./messages.ts";
import { type Release, SessionReader, SessionWriter } from "./session-codec.ts";
import { Session } from "./sessions.ts";

const events = Array.from({ length: 12 }, (_, i) => ({ offset: `o${i}`, text: `[${i}]`, at: 0, bytes: 0 }));

function write(writer: SessionWriter, log = events): Release {
  const release: Release = {
    sessions: [],
    events: [],
    ended: [],
    first: writer.eventCount,
    positions: [],
    living: [],
    handled: 1,
  };
  writer.write(release, Object.assign(new Session("/", "sid", "pid", 0), { events: log }), [], []);
  return decode(encode(release)) as Release;
}

test("each session gets its own events, and each event travels once", () => {
  const property = fc.property(fc.array(fc.subarray(events)), (logs) => {
    const [writer, reader] = [new SessionWriter(1), new SessionReader(1)];
    const releases = logs.map((log) => write(writer, log));
    expect(releases.map((release) => reader.read(release, 0)[0]!.events)).toEqual(logs);
    expect(releases.flatMap((release) => release.events).length).toBe(new Set(logs.flat()).size);
  });
  fc.assert(property);
});

test("consecutive indexes travel as a run", () => {
  expect(write(new SessionWriter(1)).sessions[0]!.events).toEqual([0, -11]);
});

test.each<[string, object, unknown[]]>([
  ["a run without a start", {}, [-1]],
  ["a run beyond the table", {}, [0, -1e15]],
  ["an index that is no number", {}, ["length"]],
  ["too many references", {}, Array.from({ length: 400_000 }, (_, i) => (i % 2) * -11)],
  ["a gap in the table", { first: 1e9 }, []],
  ["an event without bytes", { events: [["o", { length: 1e9 }]] }, []],
])("a release with %s is refused", (_, fields, indexes) => {
  const release = { ...write(new SessionWriter(1)), ...fields };
  release.sessions[0]!.events = indexes as number[];
  expect(() => new SessionReader(1).read(release, 0)).toThrow("malformed");
});
