/** `hearsay aggregate`: calls to the agent, and output. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CliStand } from "../../../../agent/test/cli.ts";
import { showReading } from "../../../../agent/test/examples.ts";

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open();
});
afterEach(() => stand[Symbol.asyncDispose]());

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
      "later  own 7     no result yet\nload   own -2.5  mean -2.5 of 1 ± 3.4 %\n",
    );
    expect(await stand.ok("aggregate", "unset", "load")).toBe("");
    expect(JSON.parse(await stand.ok("aggregate", "list", "-format=json"))).toEqual({
      aggregates: [{ name: "later", value: 7, reading: null }],
    });
  });

  test("get prints an aggregate in which this agent has no value, and omits unknown quantiles", async () => {
    const figures = { age: 2100, epoch: 0, count: 2, sum: 6, mean: 3, min: 1, max: 5, variance: 4 };
    const quantiles = { p01: NaN, p05: NaN, p25: NaN, p50: NaN, p75: NaN, p95: NaN, p99: NaN };
    const reading = { ...figures, quantiles, meanError: 0.5, countError: 0.5, quantileError: 0 };
    const read = vi.spyOn(stand.node, "readAggregate").mockReturnValue(reading);
    expect(await stand.ok("aggregate", "get", "-scope=all", "load")).toBe(`count   2     ± 50 %
sum     6     ± 50 %
mean    3     ± 50 %
min     1
max     5
stddev  2
age     2.1s
`);
    expect(read).toHaveBeenCalledWith("load", { scope: "all" });
    const printed = JSON.parse(await stand.ok("aggregate", "get", "load", "-format=json"));
    expect(printed).toMatchObject({ name: "load", value: null, reading: figures });
  });

  test.each([
    [["set"], "NAME and VALUE are missing"],
    [["set", "load"], "VALUE is missing"],
    [["set", "load", "much"], 'VALUE must be a number, received "much"'],
    [["set", "load", ""], 'VALUE must be a number, received ""'],
    [["set", "load", "1", "-round=5"], '-round must be a duration such as 200ms, 1s or 1m, received "5"'],
    [["set", "load", "1", "-round=0s"], '-round must be at least 1ms, received "0s"'],
    [["set", "load", "1", "-epoch=0"], '-epoch must be a positive integer, received "0"'],
    [
      ["get", "load"],
      'Error accessing aggregate "load": No such aggregate; this agent has heard of no value in it; check the name',
    ],
    [["get", "load", "-scope=world"], '-scope must be zone, region or all, received "world"'],
    [["unset", "load"], 'Error accessing aggregate "load": No such aggregate'],
  ])("refused: %j", async (words, message) => {
    expect(await stand.fails("aggregate", ...words)).toContain(`1 ${message}`);
    expect(stand.node.aggregates()).toEqual([]);
  });

  test("figures: six digits, whole members where the error allows them, and no error without one", async () => {
    const reading = {
      age: 2149,
      epoch: 3,
      count: 4.97,
      sum: 1_234_567.89,
      mean: 0.000123456789,
      min: -1,
      max: 9,
      variance: -1e-9,
      quantiles: { p01: -1, p05: 0, p25: 1, p50: 2, p75: 3, p95: 8, p99: 9 },
      countError: 0.02,
      meanError: 0.00123,
      quantileError: 0,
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
      ...reading,
      stddev: 0,
    });
    get.mockReturnValue({ name: "load", value: 1, reading: { ...reading, count: 4.6, variance: 6.25 } });
    expect(await stand.ok("aggregate", "get", "load")).toMatch(/^count {3}4\.6 .*\nstddev {2}2\.5\n/s);
  });

  test("a missing result is an error", async () => {
    await stand.ok("aggregate", "set", "load", "7");
    expect(await stand.fails("aggregate", "get", "load")).toBe(
      '1 Error accessing aggregate "load": No result yet; an estimate needs several rounds; try again later\n',
    );
  });
});
