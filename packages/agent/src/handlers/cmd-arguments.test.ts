import { expect, test } from "vitest";
import { cmdArguments } from "./cmd-arguments.ts";

const script = '"C:\\My Files\\note.cmd"';

test.each([
  `${script} "quoted"`,
  ` ${script} plain "two words" plain`,
  `${script} >> "C:\\My Files\\log"`,
  `"node" ${script}`,
  `"C:\\Program Files\\nodejs\\node" ${script}`,
  '"C:\\Tools\\run -v2.cmd" "quoted"',
  '"C:\\Tools -old\\note.cmd" "quoted"',
  '"C:\\Program Files (x86)\\note.exe" plain',
])("%s gets an outer pair of quotes", (command) => {
  expect(cmdArguments(command)).toEqual(["/C", `"${command}"`]);
});

test.each([
  "note.cmd plain",
  script,
  `${script} plain`,
  `call ${script} "quoted"`,
  `(${script} "quoted") 2>NUL`,
  `"${script} "doubled""`,
  `"call ${script} enclosed"`,
  '"note.cmd --text="two words""',
  '"echo a" b" >> log"',
  '"C:\\Tools\\note.cmd separator=" " plain"',
  '"cut -d" " -f1"',
  '"note.cmd --separator=" " plain"',
  '"findstr /C:" web" >> log"',
  '"note.cmd && note.cmd"',
])("%s stays unchanged", (command) => {
  expect(cmdArguments(command)).toEqual(["/C", command]);
});
