/** Files as various editors save them: each is read like the clean file, or refused with the position of the error. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { decodeText } from "@hearsay/node/disk/text-file";
import { readKeyringFile } from "@hearsay/node/keys/keyring-file";
import { parseScenario } from "@hearsay/sim";
import { afterAll, describe, expect, test } from "vitest";
import { AGENT_SPEC, loadConfig } from "../../test/composed.ts";
import { parseCommand } from "../cli/parse.ts";
import { readTagsFile } from "../config/tags-file.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-saved-"));
afterAll(() => rmSync(folder, { recursive: true }));

const keys = [1, 2].map((fill) => Buffer.alloc(32, fill).toString("base64"));

interface Kind {
  readonly clean: string;
  readonly isJson: boolean;
  readonly read: (path: string, bytes: Uint8Array) => Promise<unknown>;
}

const kinds: Readonly<Record<string, Kind>> = {
  configuration: {
    clean: `{
  "node_name": "café-1",
  "tags": {
    "role": "web // no comment",
    "dc": "a\\"b,}"
  },
  "start_join": ["10.0.0.1", "10.0.0.2"]
}
`,
    isJson: true,
    read: (path) => loadConfig(parseCommand(AGENT_SPEC, ["-config-file", path]).flags),
  },
  tags: { clean: '{\n  "role": "wéb",\n  "dc": "east"\n}\n', isJson: true, read: (path) => readTagsFile(path) },
  keyring: { clean: `[\n  "${keys[0]}",\n  "${keys[1]}"\n]\n`, isJson: true, read: (path) => readKeyringFile(path) },
  scenario: {
    clean: "# café\nnodes 3\nwarm\nadvance 10s\n",
    isJson: false,
    read: async (path, bytes) =>
      parseScenario(decodeText(bytes, path), "f").commands.map(({ text, action }) => [text, action]),
  },
};

const utf16 = (text: string, order: "LE" | "BE") => {
  const bytes = Buffer.from(text, "utf16le");
  return order === "LE" ? bytes : bytes.swap16();
};

const encodings: Readonly<Record<string, (text: string) => Uint8Array>> = {
  "UTF-8 with a mark": (text) => Buffer.from(`\ufeff${text}`),
  "UTF-16 LE with a mark": (text) => utf16(`\ufeff${text}`, "LE"),
  "UTF-16 BE with a mark": (text) => utf16(`\ufeff${text}`, "BE"),
  "CR LF": (text) => Buffer.from(text.replaceAll("\n", "\r\n")),
  CR: (text) => Buffer.from(text.replaceAll("\n", "\r")),
  "no last line end": (text) => Buffer.from(text.trimEnd()),
  "spaces at line ends": (text) => Buffer.from(text.replaceAll("\n", " \t\n\n")),
  "no-break spaces": (text) => Buffer.from(text.replaceAll("\n  ", "\n\u00a0\u2003").replaceAll(": ", ":\u00a0")),
};

const jsonForms: Readonly<Record<string, (text: string) => string>> = {
  "trailing commas": (text) => text.replace(/\n(\s*[}\]])/g, ",\n$1"),
  "comments to the line's end": (text) => text.replaceAll("\n", " // it's \"one\n"),
  "comments in between": (text) => `/* the\n{ */${text.replace(/,\n/g, "/* , */,\n")}`,
  "a mark in the middle": (text) => text.replace("\n", "\n\ufeff"),
};

let count = 0;
const reading = (kind: Kind, bytes: Uint8Array) => {
  const path = join(folder, `${++count}`);
  writeFileSync(path, bytes);
  return kind.read(path, bytes);
};

describe.each(Object.entries(kinds))("%s", (_, kind) => {
  const clean = reading(kind, Buffer.from(kind.clean));

  test.each(Object.entries(encodings))("%s", async (_name, save) => {
    expect(await reading(kind, save(kind.clean))).toEqual(await clean);
  });

  test.each(Object.entries(kind.isJson ? jsonForms : {}))("%s", async (_name, change) => {
    expect(await reading(kind, Buffer.from(change(kind.clean)))).toEqual(await clean);
  });

  test.each([
    ["Latin-1", (text: string) => Buffer.from(`${text}é`, "latin1"), /:\d+:\d+: not valid UTF-8/],
    ["UTF-16 without a mark", (text: string) => utf16(text, "LE"), /:1:2: .*UTF-16 without a byte-order mark/],
    ["zeros", () => new Uint8Array(100), /:1:1: unexpected null character/],
    [
      "half of a character",
      (text: string) => utf16(`\ufeff${text}`, "LE").subarray(0, -1),
      /:\d+:\d+: not valid UTF-16/,
    ],
  ] as const)("refused: %s", async (_name, save, message) => {
    await expect(reading(kind, save(kind.clean))).rejects.toThrow(message);
  });
});

test.each([
  ['{\n  "bind": "x"\n  "role": "y"\n}', "3:3: a comma or a colon is missing before this string"],
  ['{\n  "leave_on_terminate": False\n}', "2:25: expected true, false or null, in lowercase"],
  ["{\n  'bind': 1 }", '2:3: strings must be in straight double quotes: "text"'],
  ["{ “bind”: 1 }", '1:3: strings must be in straight double quotes: "text"'],
  ["{ bind: 1 }", '1:3: keys and strings must be in double quotes: "text"'],
  ["{\r\n  # the address\r\n}", "2:3: comments must begin with //"],
  ['{ "snapshot_path": "C:\\Users" }', "1:23: a backslash in a string must be escaped as \\\\"],
  ['{\n  "bind": "x,\n  "role": "y" }', '2:11: unterminated string: the closing " is missing'],
  ['{ "tags": { "a": "b" }', '1:23: unexpected end of file: a closing ", ] or } is missing'],
  ['{ "tags": {} } }', "1:16: unmatched closing bracket"],
  ['{ "bind": , }', "1:11: a value is missing before this comma"],
  ["```json\n{}\n```", "1:1: this line is Markdown, not JSON: remove it"],
  ["", "1:1: the file is empty"],
  ['{\n  "bind": "x",\n', "2:15: unexpected end of file"],
  ['{ "bind": 1', "1:12: unexpected end of file"],
  ['{\n  "tags": {\n    "a": "b",\n    "c": 5\n  }\n}', '4:10: "tags": "c" must be a string, received 5'],
  ['{\n  "start_join": [\n    "a",\n    7 ] }', '4:5: "start_join" must be an array of strings'],
  ['{\n  "profile": "fast" }', '2:14: "profile": Unknown profile: fast'],
  ['{\n  "profile": "x",\n  "profile": "fast" }', '3:3: the key "profile" is already in line 2'],
  ['{\n  "node_nmae": "x" }', '2:16: unknown key "node_nmae"; did you mean "node_name"?'],
])("%j", async (text, message) => {
  const failure = await reading(kinds.configuration!, Buffer.from(text)).catch((error: Error) => error.message);
  expect(failure).toContain(`${join(folder, `${count}`)}:${message}`);
});
