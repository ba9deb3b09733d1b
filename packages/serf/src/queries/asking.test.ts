import { encodeUtf8, Reader } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { readQuery } from "../model/decode.ts";
import { SerfType } from "../model/messages.ts";
import { fromHex, serfMessages, toHex } from "../testing/vectors.ts";
import { buildQuery, defaultQueryTimeoutMs, encodeFilters } from "./asking.ts";

const stamp = {
  lTime: 3,
  id: 77,
  addr: Uint8Array.of(10, 0, 0, 1),
  port: 7946,
  sourceNode: "n1",
  timeoutMs: 3200,
};
const limits = { limit: 1024, packetLimit: 1395 };
const error = (code: string, message?: string | RegExp) =>
  expect.objectContaining({ code, ...(message && { message: expect.stringMatching(message) }) });

describe("the default timeout", () => {
  it.each([
    [1, 200, 3200],
    [9, 200, 3200],
    [10, 200, 6400],
    [99, 200, 6400],
    [100, 200, 9600],
    [999, 200, 9600],
    [1000, 200, 12_800],
    [9, 100, 1600],
    [9, 500, 8000],
  ])("of %d members at %d ms is %d", (alive, gossipIntervalMs, expected) => {
    expect(defaultQueryTimeoutMs(gossipIntervalMs, 16, alive)).toBe(expected);
  });

  it("grows at every power of ten and nowhere else", () => {
    for (let n = 1; n < 20_000; n++) {
      expect(defaultQueryTimeoutMs(1, 1, n)).toBe(String(n).length);
    }
  });
});

describe("filters", () => {
  it("are encoded as Serf's agents encode them", () => {
    let compared = 0;
    for (const { value } of serfMessages()) {
      if (value.type !== SerfType.query || !value.filters || value.filters.length === 0) continue;
      const { filters } = readQuery(new Reader(fromHex(value.hex), 1));
      const filterTags: Record<string, string> = {};
      let filterNodes: string[] = [];
      for (const filter of value.filters) {
        if (filter.type === 0) filterNodes = filter.value as string[];
        else {
          const { Tag, Expr } = filter.value as { Tag: string; Expr: string };
          filterTags[Tag] = Expr;
        }
      }
      const request = { name: "x", payload: null, filterNodes, filterTags };
      expect(encodeFilters(request)?.map(toHex)).toEqual(filters?.map(toHex));
      compared++;
    }
    expect(compared).toBeGreaterThan(0);
  });

  it("are nil if the request has none", () => {
    expect(encodeFilters({ name: "x", payload: null, filterNodes: [], filterTags: {} })).toBeNull();
  });

  it("refuse an invalid pattern, unless `uncheckedPatterns` is set", () => {
    for (const filterTags of [{ role: "(" }, { role: "a(?=b)" }, { ok: "a", role: "x".repeat(5000) }]) {
      const request = { name: "x", payload: null, filterTags };
      expect(() => encodeFilters(request)).toThrow(error("query-filter", /^the filter for tag "role" /));
      expect(encodeFilters({ ...request, uncheckedPatterns: true })).toHaveLength(Object.keys(filterTags).length);
    }
  });
});

describe("a query", () => {
  it("has all fields of the request", () => {
    const request = {
      name: "load",
      payload: encodeUtf8("15m"),
      filterNodes: ["n2", "n3"],
      filterTags: { role: "^web$", "": ".*" },
      requestAck: true,
      relayFactor: 255,
    };
    const { query, message } = buildQuery(request, stamp, limits);
    expect(message[0]).toBe(SerfType.query);
    expect(readQuery(new Reader(message, 1))).toEqual(query);
    expect(query).toMatchObject({
      lTime: 3,
      id: 77,
      flags: 1,
      relayFactor: 255,
      timeoutNs: 3_200_000_000,
      name: "load",
    });
    expect(query.filters).toHaveLength(3);
  });

  it("may be as long as the limit, and no longer", () => {
    const size = (n: number, bounds = limits) =>
      buildQuery({ name: "x", payload: new Uint8Array(n) }, stamp, bounds).message.length;
    const overhead = size(500) - 500;
    expect(size(1024 - overhead)).toBe(1024);
    expect(() => size(1025 - overhead)).toThrow(error("query-too-long", /^query exceeds limit of 1024 bytes$/));
    expect(() => size(10_000_000)).toThrow(error("query-too-long", /^query exceeds limit of 1024 bytes$/));
    const large = { limit: 5000, packetLimit: 1395 };
    expect(size(1395 - overhead, large)).toBe(1395);
    expect(() => size(1396 - overhead, large)).toThrow(
      error("query-too-long", /1396 bytes exceeds the packet limit of 1395/),
    );
  });

  it.each([-1, 256, 1.5, Number.NaN])("refuses the relay factor %d", (relayFactor) => {
    expect(() => buildQuery({ name: "x", payload: null, relayFactor }, stamp, limits)).toThrow(/^relayFactor must /);
  });
});
