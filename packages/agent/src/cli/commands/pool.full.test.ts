/** `hearsay reachability`, `rtt`, `info`, `alive`, `owner` and `force-leave`. */

import { type QueryRecord, rendezvous } from "hearsay";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CliStand, MEMBERS } from "../../../test/cli.ts";
import { changeMembers, showCoordinates } from "../../../test/members.ts";

const WITH_FAILED = [...MEMBERS, { name: "n3", hasFailed: true } as const];

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open(WITH_FAILED);
});
afterEach(() => stand[Symbol.asyncDispose]());

test("members -status names the statuses only if its pattern can match none", async () => {
  expect(await stand.run(["members", "-status=dead"])).toEqual({
    code: 0,
    out: "",
    err: "-status=dead matches no status; a member is alive, leaving, left or failed\n",
  });
  for (const flag of ["-status=left", "-status=le.*", "-name=none"])
    expect(await stand.run(["members", flag])).toEqual({ code: 0, out: "", err: "" });
});

describe("reachability", () => {
  /** Appends the records of `more` to the pool's records in each query. */
  function addRecords(more: () => AsyncIterable<QueryRecord> | Iterable<QueryRecord>): void {
    const { query } = stand.node;
    stand.node.query = (...args) => {
      const call = query(...args);
      const records = call.records.bind(call);
      call.records = async function* () {
        yield* records();
        yield* more();
      };
      return call;
    };
  }

  test("all live members answer", async () => {
    expect(await stand.ok("reachability")).toBe(
      "Total members: 3, live members: 2\nStarting reachability test...\nSuccessfully contacted all live nodes\n",
    );
    expect(stand.pool.calls[0]!.slice(0, 3)).toEqual(["query", "_serf_ping", ""]);
  });

  test("verbose", async () => {
    expect(await stand.ok("reachability", "-verbose")).toMatch(
      /\n\tAck from 'n1'\n\tAck from 'n2'\nQuery time: \d+\.\d\d sec, time to last response: \d+\.\d\d sec\nSuccess/,
    );
  });

  test("the times until the last ack and the end", async () => {
    let now = 1000;
    const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
    addRecords(async function* () {
      await expect.poll(() => stand.printed).toContain("Ack from 'n2'");
      now += 1230;
      yield { type: "ack", from: "n3" };
      await expect.poll(() => stand.printed).toContain("Ack from 'n3'");
      now += 2000;
    });
    try {
      const running = stand.run(["reachability", "-verbose"]);
      expect((await running).out).toContain("\nQuery time: 3.23 sec, time to last response: 1.23 sec\n");
    } finally {
      clock.mockRestore();
    }
  });

  test("responses to the ping are not counted as acks", async () => {
    addRecords(() => [{ type: "response", from: "n1", payload: Buffer.from("pong") }]);
    expect(await stand.ok("reachability")).toMatch(/test\.\.\.\nSuccessfully contacted all live nodes\n$/);
  });

  test("a live member does not answer", async () => {
    stand.pool.silence("n2");
    const { code, out, err } = await stand.run(["reachability"]);
    expect([code, err]).toEqual([1, ""]);
    expect(out).toContain("Received less acks than live nodes! Missing acks from:\n\tn2\nEither the query or ");
    expect(out).not.toContain("Received more");
    expect(out).toContain("hearsay why NODE");
    expect(out).not.toContain("Successfully");
  });

  test("a failed member answers", async () => {
    addRecords(() => [{ type: "ack", from: "n3" }]);
    const { code, out } = await stand.run(["reachability"]);
    expect(code).toBe(1);
    expect(out).toContain(
      "Received more acks than live nodes! Acks from non-live nodes:\n\tn3\nThese members are reachable ",
    );
    expect(out).not.toContain("Received less");
  });

  test("a member that answers twice", async () => {
    addRecords(() => [{ type: "ack", from: "n2" }]);
    const { code, out } = await stand.run(["reachability"]);
    expect(code).toBe(1);
    expect(out).toContain("Duplicate response from 'n2'\nSome members responded twice: ");
  });

  test("the right number of answers from the wrong members is an error", async () => {
    stand.pool.silence("n2");
    addRecords(() => [{ type: "ack", from: "n3" }]);
    const { code, out } = await stand.run(["reachability"]);
    expect(code).toBe(1);
    expect(out).toMatch(/Missing acks from:\n\tn2\n[\s\S]*non-live nodes:\n\tn3\n/);
  });

  test("Ctrl-C", async () => {
    stand.pool.queryMs = 0;
    const running = stand.run(["reachability"]);
    await expect.poll(() => stand.printed).toContain("Starting");
    process.emit("SIGINT");
    expect(await running).toMatchObject({ code: 130, err: "Test interrupted\n" });
    expect(process.listenerCount("SIGINT")).toBe(0);
  });
});

describe("rtt", () => {
  const at = (x: number, adjustment = 0) => ({
    vec: [x, 0, 0, 0, 0, 0, 0, 0],
    error: 0.1,
    adjustment,
    height: 0.0001,
  });
  const places = { n1: at(0), n2: at(0.0105, 0.00005), n3: at(0.002) };
  beforeEach(() => showCoordinates(stand.node, places));

  test("between two, and from the agent", async () => {
    expect(await stand.ok("rtt", "n3", "n2")).toBe("Estimated n3 <-> n2 rtt: 8.750 ms\n");
    expect(await stand.ok("rtt", "n2")).toBe("Estimated n2 <-> n1 rtt: 10.750 ms\n");
  });

  test("a member without a coordinate", async () => {
    showCoordinates(stand.node, { n1: places.n1 });
    expect(await stand.fails("rtt", "n2")).toBe(
      '1 Could not find a coordinate for node "n2"; the agent has not measured it yet\n',
    );
    expect(await stand.fails("rtt", "n1", "\u001bx")).toBe(
      '1 Could not find a coordinate for node "\\u001bx"; there is no such member\n',
    );
    expect(await stand.fails("rtt")).toContain("1 NODE is missing");
    expect(await stand.fails("rtt", "a", "b", "c")).toContain("1 too many arguments: c");
  });

  test("coordinates that cannot be compared", async () => {
    showCoordinates(stand.node, { ...places, n2: { ...at(0), vec: [0, 0] } });
    expect(await stand.fails("rtt", "n2")).toBe('1 The coordinates of "n2" and "n1" cannot be compared\n');
  });
});

test("info, in groups", async () => {
  const out = await stand.ok("info");
  expect(out).toMatch(/^agent:\n\tname = n1\n/);
  expect(out).toContain("\nserf:\n");
  expect(out).toMatch(/\ntags:\n\ths = \w+\n\trole = web\n/);
  const groups = JSON.parse(await stand.ok("info", "-format=json")) as Record<string, Record<string, string>>;
  expect(Object.keys(groups)).toEqual(Object.keys(groups).sort());
  expect(groups.serf).toMatchObject({ members: "3", failed: "1", encrypted: "false" });
});

test("metrics without those of the process, which node_exporter exports", async () => {
  const own = "# HELP process_resident Memory\n# TYPE process_resident gauge\nprocess_resident 1\n";
  const others = "# TYPE hearsay_members gauge\nhearsay_members 3\nhearsay_process_starts 1\n";
  stand.host.metrics = async () => `${own}${others}${own}`;
  expect(await stand.ok("info", "-format=prometheus")).toBe(others);
});

describe("alive and owner", () => {
  const names = (out: string) => out.split("\n").flatMap((line) => (line === "" ? [] : line.split(" ")[0]!));
  beforeEach(async () => {
    for (const [name, role] of Object.entries({ n4: "web", n5: "web", n6: "webmail" }))
      await stand.pool.world.add({ name, tags: { role }, state: false });
    await stand.pool.settle();
    changeMembers(stand.node, { n5: { status: "leaving" } });
  });

  test("alive: by exact tags, without the agent itself", async () => {
    expect(await stand.ok("alive", "-tag", "role=web")).toBe("n4  10.0.0.4:7946  alive  role=web\n");
    expect(names(await stand.ok("alive", "-tag", "role=web", "-self"))).toEqual(["n1", "n4"]);
    expect(names(await stand.ok("alive"))).toEqual(["n2", "n4", "n6"]);
    expect(await stand.ok("alive", "-tag", "role=cache")).toBe("");
    const { members } = JSON.parse(await stand.ok("alive", "-tag", "role=db", "-format=json"));
    expect(members).toMatchObject([{ name: "n2", addr: "10.0.0.2:7946" }]);
  });

  test("alive: without a member that has announced its stop", async () => {
    changeMembers(stand.node, { n4: { stopping: true } });
    expect(names(await stand.ok("alive"))).toEqual(["n2", "n6"]);
  });

  test("members and alive: sorted by name, whatever the agent's order", async () => {
    const all = stand.node.members();
    stand.node.members = () => [2, 0, 5, 1, 4, 3].map((i) => all[i]!);
    expect(names(await stand.ok("members"))).toEqual(["n1", "n2", "n3", "n4", "n5", "n6"]);
    expect(names(await stand.ok("alive", "-self"))).toEqual(["n1", "n2", "n4", "n6"]);
  });

  test("alive: without suspects, which keep their status and what they own", async () => {
    changeMembers(stand.node, { n4: { state: "suspect" } });
    expect(names(await stand.ok("alive"))).toEqual(["n2", "n6"]);
    expect(await stand.ok("members", "-name=n4")).toBe("n4  10.0.0.4:7946  alive  role=web\n");
    expect(names(await stand.ok("owner", "a", "-tag=role=web", "-count=9"))).toContain("n4");
  });

  test("alive: without damped members, unless all are damped; members marks them in JSON only", async () => {
    changeMembers(stand.node, { n4: { damped: true } });
    expect(names(await stand.ok("alive"))).toEqual(["n2", "n6"]);
    expect(names(await stand.ok("alive", "-tag=role=web"))).toEqual(["n4"]);
    expect(await stand.ok("members", "-name=n4")).toBe("n4  10.0.0.4:7946  alive  role=web\n");
    const { members } = JSON.parse(await stand.ok("members", "-name=n[46]", "-format=json"));
    expect(members.map(({ damped }: { damped?: boolean }) => damped)).toEqual([true, undefined]);
  });

  test("alive and owner: without shells", async () => {
    changeMembers(stand.node, { n4: { reservedTags: { hs: "7", "hs-drain": "shell" } } });
    expect(names(await stand.ok("alive"))).toEqual(["n2", "n6"]);
    expect(names(await stand.ok("owner", "a", "-count=9"))).not.toContain("n4");
  });

  test("owner: without a member that has drained the ring of these tags", async () => {
    changeMembers(stand.node, { n4: { reservedTags: { hs: "10", "hs-drain": "6W-YIWLT" } } });
    expect(names(await stand.ok("owner", "a", "-tag=role=web", "-count=9"))).not.toContain("n4");
    expect(names(await stand.ok("owner", "a", "-count=9"))).toContain("n4");
    changeMembers(stand.node, { n2: { reservedTags: { hs: "10", "hs-drain": "HimJcpKL" } } });
    expect(await stand.fails("owner", "a", "-tag=role=db")).toMatch(/^1 No owner: .* have drained their ring\n/);
  });

  test("owner: as the library finds it", async () => {
    for (const key of ["user:42", "", "日本", "-5"]) {
      const expected = rendezvous(key, ["n1", "n4", "n5"], 3);
      expect(names(await stand.ok("owner", key, "-tag=role=web"))).toEqual(expected.slice(0, 1));
      expect(names(await stand.ok("owner", key, "-tag=role=web", "-count=9"))).toEqual(expected);
    }
    const { members } = JSON.parse(await stand.ok("owner", "a", "-tag=role=db", "-format=json"));
    expect(members).toMatchObject([{ name: "n2", addr: "10.0.0.2:7946" }]);
  });

  test.each([
    [["owner", "a", "-tag=role=cache"], /^1 No owner: no live member has the tag role=cache\n/],
    [["owner", "a", "-count=0"], /-count must be an integer from 1 to 999999999, received "0"/],
    [["owner", "b\ufffdcher"], /^\d+ .*KEY is not valid UTF-8/],
    [["owner"], /KEY is missing/],
  ])("%j", async (argv, expected) => {
    expect(await stand.fails(...argv)).toMatch(expected);
  });
});

describe("force-leave", () => {
  test.each([
    ["n3", ""],
    ["web-l", 'Warning: unknown member "web-l"; did you mean "web-1"? The message was sent anyway.\n'],
    ["db", 'Warning: unknown member "db". The message was sent anyway.\n'],
  ])("%s", async (name, err) => {
    await using stand = await CliStand.open([...WITH_FAILED, "web-1"]);
    expect(await stand.run(["force-leave", name])).toEqual({ code: 0, out: "", err });
    expect(stand.pool.calls).toEqual([["forceLeave", name, false]]);
  });
});
