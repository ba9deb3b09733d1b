import { expect, test } from "vitest";
import { LineOutput } from "./line-output.ts";

/** A fake output that behaves like a Node.js stream: a failed write is reported later, and the following writes fail too. */
function make() {
  const written: string[] = [];
  const heard: string[] = [];
  const state = { unread: 0, code: undefined as string | undefined };
  const output = new LineOutput({
    write(text, done) {
      const { code } = state;
      if (code === undefined) written.push(text);
      queueMicrotask(() => done(code === undefined ? null : Object.assign(new Error(`${code}: write`), { code })));
    },
    unread: () => state.unread,
    onTrouble: (cause) => heard.push(`trouble: ${cause}`),
    report: (lost, cause) => `${lost} lost: ${cause}\n`,
    onReported: (lost) => heard.push(`reported: ${lost}`),
  });
  const write = async (...lines: string[]) => {
    for (const line of lines) output.write(`${line}\n`);
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { written, heard, state, write };
}

test.each([
  ["ENOSPC", "the disk is full"],
  ["EPIPE", "the pipe was closed"],
  ["EIO", "the terminal or disk is no longer available (EIO)"],
  ["EBADF", "EBADF"],
])("%s: every lost line is counted once, and reported when a line can be written", async (code, cause) => {
  const { written, heard, state, write } = make();
  await write("1");
  state.code = code;
  await write("2", "3");
  await write("4");
  await write("5");
  expect(heard).toEqual([`trouble: ${cause}`]);
  state.code = undefined;
  await write("6", "7");
  expect(written).toEqual(["1\n", `\n4 lost: ${cause}\n`, "6\n", "7\n"]);
  expect(heard).toEqual([`trouble: ${cause}`, "reported: 4"]);
});

test("at most 4 MiB wait for the reader of the log", async () => {
  const { written, heard, state, write } = make();
  state.unread = 4 * 1024 * 1024;
  await write("0");
  state.unread++;
  await write("1", "2");
  state.unread = 0;
  await write("3");
  expect(written).toEqual(["0\n", "2 lost: the process reading the log cannot keep up\n", "3\n"]);
  expect(heard).toEqual(["trouble: the process reading the log cannot keep up", "reported: 2"]);
});

test("only the report after a failed write begins on a new line", async () => {
  const { written, state, write } = make();
  state.code = "ENOSPC";
  await write("1");
  state.code = undefined;
  await write("2");
  state.unread = 5 * 1024 * 1024;
  await write("3");
  state.unread = 0;
  await write("4");
  expect(written.filter((text) => text.includes("lost"))).toEqual([
    "\n1 lost: the disk is full\n",
    "1 lost: the process reading the log cannot keep up\n",
  ]);
});
