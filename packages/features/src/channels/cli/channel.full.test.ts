/** `hearsay channel`: calls to the agent, and output. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { CliStand, IN_ZONE } from "../../../../agent/test/cli.ts";
import { changeMessages } from "../../../../agent/test/examples.ts";

let stand: CliStand;
let folder: string;
beforeEach(async () => {
  stand = await CliStand.open(IN_ZONE);
  folder = mkdtempSync(join(tmpdir(), "hearsay-channel-"));
});
afterEach(async () => {
  vi.restoreAllMocks();
  await stand[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

const typed = (content: string | Uint8Array) =>
  vi.spyOn(process, "stdin", "get").mockReturnValue(Readable.from([Buffer.from(content)]) as never);

/** Resolves when `listen` has subscribed. */
const subscribed = () => expect.poll(() => stand.pool.subscribed.length).toBe(1);

describe("publish", () => {
  test.each<[string[], unknown]>([
    [["x", "0.5"], "0.5"],
    [["x"], ""],
    [["x", "-json"], "-json"],
    [["--", "x", "--"], "--"],
    [["-json", "x", '{"a": [1, null]}'], { a: [1, null] }],
  ])("%j", async (words, value) => {
    const messages = stand.node.channel("x").subscribe();
    expect(await stand.ok("channel", "publish", ...words)).toBe("");
    expect((await messages.next()).value).toMatchObject({ value });
  });

  test("in all zones", async () => {
    const [zone, all] = (["zone", "all"] as const).map((scope) => stand.node.channel("x", { scope }).subscribe());
    await stand.ok("channel", "publish", "-scope=all", "x", "1");
    await stand.ok("channel", "publish", "x", "2");
    expect([await zone!.next(), await all!.next()].map(({ value }) => value?.value)).toEqual(["2", "1"]);
    expect(await stand.fails("channel", "publish", "-scope=x", "x")).toMatch(
      /^1 -scope must be zone, region or all, received "x"/,
    );
  });

  test("standard input: a text, bytes, or JSON", async () => {
    const messages = stand.node.channel("x").subscribe();
    for (const [flags, content, value] of [
      [[], "é\n", "é\n"],
      [[], "\ufeffa", "\ufeffa"],
      [[], Uint8Array.of(0, 255), Buffer.of(0, 255)],
      [["-json"], '{"a": 1}\n', { a: 1 }],
    ] as const) {
      typed(content);
      await stand.ok("channel", "publish", ...flags, "x", "-");
      expect((await messages.next()).value).toMatchObject({ value });
    }
    typed(new Uint8Array(300_000));
    expect(await stand.fails("channel", "publish", "x", "-")).toBe(
      "1 standard input is too large: values are limited to 255 KiB\n",
    );
    typed(Uint8Array.of(255));
    expect(await stand.fails("channel", "publish", "-json", "x", "-")).toMatch(
      /^1 VALUE is not valid JSON: invalid UTF-8/,
    );
  });

  test.each([
    [["publish"], 'NAME is missing (see "hearsay channel publish -h")'],
    [["publish", "x", "a", "b"], "too many arguments: b (see"],
    [["publish", "-json", "x", "{"], "VALUE is not valid JSON: "],
    [["publish", ""], 'Error publishing to "": '],
    [["listen", ""], 'Error listening to "": '],
    [["listen", "x", "-format=xml"], 'Invalid output format "xml"'],
    [["listen", "x", "-position=/"], "cannot read /: it is a directory"],
    [["listen"], 'NAME is missing (see "hearsay channel listen -h")'],
  ])("refused: %j", async (words, message) => {
    expect(await stand.fails("channel", ...words)).toContain(`1 ${message}`);
  });
});

describe("listen", () => {
  test("a line for each message, until Ctrl-C; losses and restarts on standard error", async () => {
    changeMessages(stand.node, "n2", { missed: 2, restarted: true });
    const running = stand.run(["channel", "listen", "x"]);
    await subscribed();
    const channel = stand.node.channel("x");
    await channel.publish("a\u001b\nb");
    await channel.publish({ a: 1 });
    await stand.pool.of("n2").channel("x").publish(Uint8Array.of(1));
    await expect.poll(() => stand.printed.split("\n").length).toBe(4);
    process.emit("SIGINT");
    expect(await running).toEqual({
      code: 0,
      out: 'n1  a\\u001b\\u000ab\nn1  {"a":1}\nn2  (1 byte)\n',
      err: "n2 has restarted\n2 earlier messages from n2 were missed: no longer retained by any member\n",
    });
    await expect.poll(() => stand.pool.subscribed.length).toBe(0);
  });

  test("the channel of all zones is another one", async () => {
    const running = stand.run(["channel", "listen", "-scope=all", "x"]);
    await subscribed();
    await stand.node.channel("x").publish("here");
    await stand.node.channel("x", { scope: "all" }).publish("everywhere");
    await expect.poll(() => stand.printed).toBe("n1.eu  everywhere\n");
    process.emit("SIGINT");
    await running;
  });

  test("one lost message", async () => {
    changeMessages(stand.node, "n2", { missed: 1 });
    const running = stand.run(["channel", "listen", "x"]);
    await subscribed();
    await stand.pool.of("n2").channel("x").publish("a");
    await expect.poll(() => stand.printed).toBe("n2  a\n");
    process.emit("SIGINT");
    expect((await running).err).toBe("1 earlier message from n2 was missed: no longer retained by any member\n");
  });

  test("JSON, an object a line", async () => {
    const running = stand.run(["channel", "listen", "-format=json", "x"]);
    await subscribed();
    await stand.node.channel("x").publish(null);
    await stand.node.channel("x").publish(Uint8Array.of(1, 2));
    await expect.poll(() => stand.printed.split("\n").length).toBe(3);
    process.emit("SIGINT");
    const lines = (await running).out.trim().split("\n");
    expect(lines.map((line) => JSON.parse(line) as unknown)).toEqual([
      { from: "n1", seq: 1, value: null, missed: 0, restarted: false },
      { from: "n1", seq: 2, bytes: "AQI=", missed: 0, restarted: false },
    ]);
  });

  test("-position: the next command continues after the last printed message", async () => {
    const path = join(folder, "position");
    const keeper = stand.node.channel("x").subscribe();
    const channel = stand.node.channel("x");
    await channel.publish("0");
    await keeper.next();
    const [generation] = keeper.position.n1!;
    writeFileSync(path, JSON.stringify({ n1: [generation, 1, 1] }));
    for (const value of ["1", "2"]) {
      await channel.publish(value);
      const running = stand.run(["channel", "listen", "x", `-position=${path}`]);
      await expect.poll(() => stand.printed).toBe(`n1  ${value}\n`);
      const seq = Number(value) + 1;
      await expect.poll(() => readFileSync(path, "utf8")).toBe(JSON.stringify({ n1: [generation, seq, seq] }));
      process.emit("SIGINT");
      expect(await running).toMatchObject({ code: 0, err: "" });
    }
    keeper.close();
    for (const content of ["", "{", "null", "[]", "7"]) {
      writeFileSync(path, content);
      const problem = await stand.fails("channel", "listen", "x", `-position=${path}`);
      expect(problem).toBe(`1 cannot read ${path}: the file does not contain a channel position\n`);
    }
  });

  test("-position: the file forgets a sender that is long gone", async () => {
    await using stand = await CliStand.open([{ name: "n1", channels: { maxAgeMs: 1000 } }]);
    const path = join(folder, "position");
    writeFileSync(path, JSON.stringify({ gone: [1, 1, 1] }));
    const running = stand.run(["channel", "listen", "x", `-position=${path}`]);
    const senders = () => Object.keys(JSON.parse(readFileSync(path, "utf8")));
    await expect.poll(() => stand.pool.subscribed.length).toBe(1);
    await stand.node.channel("x").publish(1);
    await expect.poll(senders).toEqual(["gone", "n1"]);
    await stand.pool.world.advance("10s");
    await stand.node.channel("x").publish(2);
    await expect.poll(senders).toEqual(["n1"]);
    process.emit("SIGINT");
    await running;
  });

  test("-position: a file with more senders than a request takes keeps the members and the latest senders", async () => {
    const path = join(folder, "large");
    const keeper = stand.node.channel("large").subscribe();
    for (const value of ["read", "unread"]) await stand.node.channel("large").publish(value);
    await keeper.next();
    const gone = Array.from({ length: 8000 }, (_, i) => [`web-5c7d9b8f64-${10_000 + i}`, [1_700_000_000_000, 1, 1]]);
    writeFileSync(path, JSON.stringify({ ...keeper.position, "": [1, 0, 0], ...Object.fromEntries(gone) }));
    keeper.close();
    const running = stand.run(["channel", "listen", "large", `-position=${path}`]);
    const senders = () => Object.keys(JSON.parse(readFileSync(path, "utf8")));
    await expect.poll(() => senders().at(-1)).toBe("n1");
    expect(stand.printed).toBe("n1  unread\n");
    expect(senders()).toEqual(["", ...gone.slice(2 - senders().length).map(([name]) => name), "n1"]);
    process.emit("SIGINT");
    const err = `${path} has too many senders: dropped the ${8002 - senders().length} least recently active\n`;
    expect(await running).toMatchObject({ code: 0, err });
  });

  test("-position: a new file has the time of the subscription", async () => {
    const path = join(folder, "new");
    const before = Date.now();
    const running = stand.run(["channel", "listen", "x", `-position=${path}`]);
    await subscribed();
    const position = JSON.parse(readFileSync(path, "utf8"));
    expect(position).toEqual({ "": [expect.any(Number), 0, 0] });
    expect(position[""][0]).toBeGreaterThanOrEqual(before);
    process.emit("SIGINT");
    await running;
    expect(await stand.fails("channel", "listen", "x", `-position=${folder}/no/file`)).toBe(
      `1 cannot write ${folder}/no/file: no such file or directory\n`,
    );
  });

  test("-position: a new file excludes the messages from before the subscription", async () => {
    const path = join(folder, "starts");
    await using stand = await CliStand.open([{ name: "n1" }, { name: "n2" }]);
    const [near, far] = stand.pool.world.nodes.map((node) => node.channel("x"));
    await stand.pool.world.until(far!.publish("before"));
    await stand.pool.world.advance("2s");
    const running = stand.run(["channel", "listen", "x", `-position=${path}`]);
    await expect.poll(() => stand.pool.subscribed.length).toBe(1);
    await stand.pool.world.advance("1s");
    await stand.pool.world.until(near!.publish("after"));
    await expect.poll(() => Object.keys(JSON.parse(readFileSync(path, "utf8")))).toEqual(["", "n2", "n1"]);
    process.emit("SIGINT");
    await running;
  });

  test("the agent ends", async () => {
    const running = stand.run(["channel", "listen", "x"]);
    await subscribed();
    await stand.node.close();
    expect(await running).toMatchObject({
      code: 1,
      err: "The subscription ended because the agent left the pool, was stopped, or crashed\n",
    });
  });
});
