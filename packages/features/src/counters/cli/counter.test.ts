/** `hearsay counter` and `hearsay aggregate`: calls to the agent, and output. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CliStand } from "../../../../agent/test/cli.ts";
import { showReading } from "../../../../agent/test/examples.ts";

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open();
});
afterEach(() => stand[Symbol.asyncDispose]());

describe("counter", () => {
  test("add, subtract, and the new value", async () => {
    expect(await stand.ok("counter", "get", "hits")).toBe("0\n");
    expect(await stand.ok("counter", "add", "hits")).toBe("1\n");
    expect(await stand.ok("counter", "add", "hits", "41")).toBe("42\n");
    expect(await stand.ok("counter", "add", "hits", "-2")).toBe("40\n");
    expect(await stand.ok("counter", "add", "hits", "-50", "-format=json")).toBe(
      '{\n  "name": "hits",\n  "value": -10,\n  "own": -10\n}\n',
    );
    await stand.node.counter("a").add(5);
    expect(await stand.ok("counter", "list")).toBe("a     5    own 5\nhits  -10  own -10\n");
    expect(JSON.parse(await stand.ok("counter", "list", "-format=json"))).toEqual({
      counters: [
        { name: "a", value: 5, own: 5 },
        { name: "hits", value: -10, own: -10 },
      ],
    });
  });

  test("values beyond the range of JSON numbers are printed as text", async () => {
    for (const name of ["n1", "n2"]) await stand.pool.of(name).counter("big").add(Number.MAX_SAFE_INTEGER);
    await stand.pool.settle();
    expect(await stand.ok("counter", "get", "big")).toBe("18014398509481982\n");
    expect(JSON.parse(await stand.ok("counter", "get", "big", "-format=json"))).toMatchObject({
      value: "18014398509481982",
    });
  });

  test.each([
    [["add"], "NAME is missing"],
    [["add", "hits", "1.5"], "1.5 is no whole number between -9007199254740991 and 9007199254740991"],
    [["add", "hits", "9007199254740992"], "9007199254740992 is no whole number"],
    [["add", "hits", ""], " is no whole number"],
    [["add", ""], `Error counting "": the counter's name "" is 0 bytes long`],
    [["get"], "NAME is missing"],
  ])("refused: %j", async (words, message) => {
    expect(await stand.fails("counter", ...words)).toContain(`1 ${message}`);
    expect(stand.node.counters()).toEqual([]);
  });
});

describe("aggregate", () => {
  test("set, get, list, unset", async () => {
    await stand.ok("aggregate", "set", "later", "7");
    showReading(stand.node);
    expect(await stand.ok("aggregate", "set", "load", "-2.5", "-round=200ms", "-epoch", "20")).toBe("");
    expect(await stand.ok("aggregate", "get", "load")).toBe(`count   1     ± 3.4 %
sum     -2.5  ± 3.4 %
mean    -2.5  ± 0.12 %
min     -2.5
max     -2.5
stddev  0
p01     -2.5  ± 1 %
p05     -2.5  ± 1 %
p25     -2.5  ± 1 %
p50     -2.5  ± 1 %
p75     -2.5  ± 1 %
p95     -2.5  ± 1 %
p99     -2.5  ± 1 %
age     2.1s  epoch 3
`);
    expect(JSON.parse(await stand.ok("aggregate", "get", "load", "-format=json"))).toMatchObject({
      name: "load",
      value: -2.5,
      reading: { count: 1, mean: -2.5, stddev: 0, quantiles: { p50: -2.5 }, meanError: 0.0012 },
    });
    expect(await stand.ok("aggregate", "list")).toBe(
      "later  own 7     no result yet\nload   own -2.5  mean -2.5 of 1\n",
    );
    expect(await stand.ok("aggregate", "unset", "load")).toBe("");
    expect(JSON.parse(await stand.ok("aggregate", "list", "-format=json"))).toEqual({
      aggregates: [{ name: "later", value: 7, reading: null }],
    });
  });

  test.each([
    [["set"], "NAME and VALUE are missing"],
    [["set", "load"], "VALUE is missing"],
    [["set", "load", "much"], "much is no number"],
    [["set", "load", ""], " is no number"],
    [["set", "load", "1", "-round=5"], "-round=5 is no duration"],
    [["set", "load", "1", "-round=0s"], "-round=0s is too short"],
    [["set", "load", "1", "-epoch=0"], "-epoch=0 is no number of rounds"],
    [["get", "load"], 'Error with "load": No such aggregate; this agent takes no part in it: "hearsay aggregate set'],
    [["unset", "load"], 'Error with "load": No such aggregate'],
  ])("refused: %j", async (words, message) => {
    expect(await stand.fails("aggregate", ...words)).toContain(`1 ${message}`);
    expect(stand.node.aggregates()).toEqual([]);
  });

  test("figures: six digits, whole members where the error allows them, and no error without one", async () => {
    const reading = {
      ...{ age: 2149, epoch: 3, count: 4.97, sum: 1_234_567.89, mean: 0.000123456789, min: -1, max: 9 },
      ...{
        variance: -1e-9,
        quantiles: { p01: -1, p05: 0, p25: 1, p50: 2, p75: 3, p95: 8, p99: 9 },
        countError: 0.02,
        meanError: 0.00123,
        quantileError: 0,
      },
    };
    const get = vi.spyOn(stand.host.aggregates, "get").mockReturnValue({ name: "load", value: 1, reading });
    expect(await stand.ok("aggregate", "get", "load")).toBe(`count   5            ± 2 %
sum     1234570      ± 2 %
mean    0.000123457  ± 0.12 %
min     -1
max     9
stddev  0
p01     -1
p05     0
p25     1
p50     2
p75     3
p95     8
p99     9
age     2.1s         epoch 3
`);
    expect(JSON.parse(await stand.ok("aggregate", "get", "load", "-format=json")).reading).toEqual({
      ...{ ...reading, stddev: 0 },
    });
    get.mockReturnValue({ name: "load", value: 1, reading: { ...reading, count: 4.6, variance: 6.25 } });
    expect(await stand.ok("aggregate", "get", "load")).toMatch(/^count {3}4\.6 .*\nstddev {2}2\.5\n/s);
  });

  test("a missing result is an error", async () => {
    await stand.ok("aggregate", "set", "load", "7");
    expect(await stand.fails("aggregate", "get", "load")).toBe(
      '1 Error with "load": No result yet; the first comes at the end of an epoch; try again later\n',
    );
  });
});
