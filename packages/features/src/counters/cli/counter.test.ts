/** `hearsay counter`: calls to the agent, and output. */
import { NodeError } from "@hearsay/node/api/errors";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CliStand } from "../../../../agent/test/cli.ts";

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

  test("deletions print each addition once, while additions arrive in every turn", async () => {
    const hits = stand.node.counter("hits");
    let added = 0;
    const add = () => {
      void hits.add();
      added++;
      adding = setImmediate(add);
    };
    let adding = setImmediate(add);
    let printed = 0;
    try {
      for (let i = 0; i < 5; i++) printed += Number(await stand.ok("counter", "delete", "hits"));
    } finally {
      clearImmediate(adding);
    }
    expect(printed).toBeGreaterThan(5);
    expect(printed + Number(hits.value())).toBe(added);
  });

  test("a deletion that is not in the state file still prints its total", async () => {
    const hits = stand.node.counter("hits");
    await hits.add(7);
    const full = new NodeError("STATE_FILE", "the disk is full");
    vi.spyOn(stand.node, "counter").mockReturnValue({ ...hits, delete: () => Promise.reject(full) });
    expect(await stand.run(["counter", "delete", "hits"])).toMatchObject({
      code: 1,
      out: "7\n",
      err: 'Error deleting "hits": the disk is full\n',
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
    [
      ["add", "hits", "1.5"],
      'the amount must be an integer from -9007199254740991 to 9007199254740991, received "1.5"',
    ],
    [
      ["add", "hits", "9007199254740992"],
      'the amount must be an integer from -9007199254740991 to 9007199254740991, received "9007199254740992"',
    ],
    [["add", "hits", ""], 'the amount must be an integer from -9007199254740991 to 9007199254740991, received ""'],
    [["add", ""], `Error adding to "": the counter name must be 1 to 128 bytes long, received "" (0 bytes)`],
    [["get"], "NAME is missing"],
  ])("refused: %j", async (words, message) => {
    expect(await stand.fails("counter", ...words)).toContain(`1 ${message}`);
    expect(stand.node.counters()).toEqual([]);
  });
});
