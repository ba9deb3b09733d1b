import { expect, test } from "vitest";
import { decodeRemoteQuery, decodeRemoteResponse, encodeRemoteQuery, encodeRemoteResponse } from "./query-messages.ts";

const payload = Uint8Array.of(1, 2, 3);

test("queries and responses are read as they were written, and shortened ones are refused", () => {
  const query = { id: 2 ** 53 - 1, name: "uptime", payload, filterTags: { role: "^web$" }, timeoutMs: 5000 };
  const response = { id: 7, from: "web-1", payload: null };
  const [asked, answered] = [encodeRemoteQuery(query), encodeRemoteResponse(response)];
  expect(decodeRemoteQuery(asked)).toEqual(query);
  expect(decodeRemoteResponse(answered)).toEqual(response);
  for (let i = 0; i < asked.length; i++) expect(decodeRemoteQuery(asked.subarray(0, i))).toBeUndefined();
  for (let i = 0; i < answered.length; i++) expect(decodeRemoteResponse(answered.subarray(0, i))).toBeUndefined();
});

test("a query has up to 100 filters, and ends within an hour", () => {
  const query = { id: 1, name: "q", payload: null, timeoutMs: 1e9 };
  const read = (filters: number) => {
    const filterTags = Object.fromEntries(Array.from({ length: filters }, (_, i) => [`t${i}`, "x"]));
    return decodeRemoteQuery(encodeRemoteQuery({ ...query, filterTags }));
  };
  expect([read(100)?.timeoutMs, read(101)]).toEqual([3_600_000, undefined]);
});
