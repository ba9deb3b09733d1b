/** Help and version in any position, and the streams that a command gets if it is the whole process. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { CliStand } from "../../test/cli.ts";
import { main } from "../../test/composed.ts";
import { ok } from "../../test/running-agents.ts";
import type { Call, Io } from "./spec.ts";

afterEach(() => vi.restoreAllMocks());

test("standard output and standard error, with the widths of their terminals", async () => {
  const written: string[] = [];
  const stream = (name: string, fields: object) => ({
    write: (data: Uint8Array | string, done?: () => void) => {
      written.push(`${name}: ${Buffer.from(data as string)}`);
      done?.();
    },
    on: () => {},
    ...fields,
  });
  vi.spyOn(process, "on").mockReturnValue(process);
  vi.spyOn(process, "stdout", "get").mockReturnValue(
    stream("out", { isTTY: true, columns: 77, writableLength: 5 }) as never,
  );
  vi.spyOn(process, "stderr", "get").mockReturnValue(
    stream("err", { isTTY: false, columns: 88, writableLength: 6 }) as never,
  );
  let io: Io | undefined;
  vi.spyOn(await import("./commands/version.ts"), "run").mockImplementation(async (call: Call) => {
    ({ io } = call);
    return 7;
  });
  expect(await main(["version"])).toBe(7);
  expect(io).toMatchObject({ columns: 77, errColumns: undefined, ownsProcess: true, env: process.env });
  const done = vi.fn();
  io!.out("a", done);
  io!.err("b");
  io!.outBytes!(Buffer.from("c"));
  expect([written, done.mock.calls.length, io!.outUnread!()]).toEqual([["out: a", "err: b", "out: c"], 1, 5]);
});

test("a terminal that does not know its width counts as 80 columns wide", async () => {
  const stream = { isTTY: true, columns: 0, on: () => {}, write: () => {} };
  vi.spyOn(process, "on").mockReturnValue(process);
  vi.spyOn(process, "stdout", "get").mockReturnValue(stream as never);
  vi.spyOn(process, "stderr", "get").mockReturnValue(stream as never);
  const run = vi.spyOn(await import("./commands/version.ts"), "run").mockResolvedValue(0);
  await main(["version"]);
  expect(run.mock.calls[0]![0].io).toMatchObject({ columns: 80, errColumns: 80 });
});

test("bytes that Node.js has replaced are restored for a payload, and refused elsewhere", async () => {
  await using stand = await CliStand.open();
  // Replaces the words that the system reports. In them, the byte 0xe9 is U+DCE9.
  const exact = vi.spyOn(await import("./typed-words.ts"), "exactWords");
  exact.mockImplementation((words) => words.map((word) => word.replace("\ufffd", "\udce9")));
  expect(await stand.run(["event", "deploy", "caf\ufffd"], { ownsProcess: true })).toMatchObject({ code: 0 });
  expect(stand.pool.calls).toEqual([["userEvent", "deploy", "café", true]]);
  expect(await stand.run(["members", "-name=caf\ufffd"], { ownsProcess: true })).toMatchObject({
    code: 1,
    err: '"-name=caf\\xe9" is not valid UTF-8 (see "hearsay members -h")\n',
  });
  // The words of a program that calls `main` are taken as they are.
  exact.mockClear();
  await stand.ok("members", "-name=caf\ufffd");
  expect(exact).not.toHaveBeenCalled();
});

describe("help and version", () => {
  test("in all their forms, before and after arguments", async () => {
    const [version, overview, help] = [await ok("version"), await ok("help"), await ok("help", "members")];
    expect([version, overview, help]).toEqual([
      expect.stringMatching(/^Hearsay v/),
      expect.stringMatching(/^Usage: hearsay COMMAND/),
      expect.stringMatching(/^Usage: hearsay members /),
    ]);
    for (const dashes of ["-", "--"]) {
      for (const word of [`${dashes}h`, `${dashes}help`]) {
        expect(await ok(word)).toBe(overview);
        for (const words of [[word], ["-format=json", word], ["surplus", word]]) {
          expect(await ok("members", ...words)).toBe(help);
        }
      }
      for (const word of [`${dashes}v`, `${dashes}version`]) {
        for (const words of [[word], ["members", word], ["state", "get", word], ["nonsense", word]]) {
          expect(await ok(...words)).toBe(version);
        }
      }
    }
  });

  test("are data after the name of an event and after --", async () => {
    await using stand = await CliStand.open();
    for (const words of [
      ["deploy", "-h"],
      ["deploy", "--version"],
      ["--", "-h"],
    ])
      await stand.ok("event", ...words);
    expect(stand.pool.calls).toEqual([
      ["userEvent", "deploy", "-h", true],
      ["userEvent", "deploy", "--version", true],
      ["userEvent", "-h", "", true],
    ]);
    expect(await stand.fails("members", "--", "-h")).toMatch(/^1 too many arguments: -h /);
  });
});
