/** Tests which JSON files users may write, and where the message for a mistake points. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { JsonFile } from "./json-file.ts";
import { decodeText, placeIn } from "./text-file.ts";

async function read(content: string | Uint8Array): Promise<string> {
  const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
  try {
    return JSON.stringify(JsonFile.parse(bytes, "F").value);
  } catch (error) {
    return (error as Error).message;
  }
}

test("texts and mistakes", async () => {
  const texts = [
    '{"a": 1}',
    '{"a": 1, // one\n /* two */ "b": [1, 2,],}',
    '{\u00a0"a":\u200b"x\u00a0y"}',
    '{"a": "// no comment"}',
    "",
    "  \n",
    "// nothing",
    '{"a": 1',
    '{"a": [1, 2',
    '{"a": "x',
    '{"a": "x\n", "b": 1}',
    "```json\n{}",
    "{'a': 1}",
    '{"a": “x”}',
    '{"a": True}',
    '{"a": yes}',
    '{"a": 1} # done',
    '{"a": \\n}',
    '{"a": 1 "b": 2}',
    '{"a" 1}',
    '{"a": .5}',
    '{"a": ,}',
    '{"a": 1]}',
    '{"a": 1}}',
    "{a: 1}",
    '{"a": @}',
    '\r\n{\r  "a" 1}',
  ];
  const lines: string[] = [];
  for (const text of texts) lines.push(`${JSON.stringify(text)}\n  ${await read(text)}`);
  expect(lines.join("\n")).toMatchInlineSnapshot(`
    ""{\\"a\\": 1}"
      {"a":1}
    "{\\"a\\": 1, // one\\n /* two */ \\"b\\": [1, 2,],}"
      {"a":1,"b":[1,2]}
    "{ \\"a\\":​\\"x y\\"}"
      {"a":"x y"}
    "{\\"a\\": \\"// no comment\\"}"
      {"a":"// no comment"}
    ""
      F:1:1: the file is empty
    "  \\n"
      F:1:1: the file is empty
    "// nothing"
      F:1:1: unexpected character
    "{\\"a\\": 1"
      F:1:8: unexpected end of file: a closing ", ] or } is missing
    "{\\"a\\": [1, 2"
      F:1:12: unexpected end of file: a closing ", ] or } is missing
    "{\\"a\\": \\"x"
      F:1:9: unexpected end of file: a closing ", ] or } is missing
    "{\\"a\\": \\"x\\n\\", \\"b\\": 1}"
      F:1:7: unterminated string: the closing " is missing
    "\`\`\`json\\n{}"
      F:1:1: this line is Markdown, not JSON: remove it
    "{'a': 1}"
      F:1:2: strings must be in straight double quotes: "text"
    "{\\"a\\": “x”}"
      F:1:7: strings must be in straight double quotes: "text"
    "{\\"a\\": True}"
      F:1:7: expected true, false or null, in lowercase
    "{\\"a\\": yes}"
      F:1:7: expected true, false or null, in lowercase
    "{\\"a\\": 1} # done"
      F:1:10: comments must begin with //
    "{\\"a\\": \\\\n}"
      F:1:7: a backslash in a string must be escaped as \\\\
    "{\\"a\\": 1 \\"b\\": 2}"
      F:1:9: a comma or a colon is missing before this string
    "{\\"a\\" 1}"
      F:1:6: expected a number such as 0.5, preceded by a comma or a colon
    "{\\"a\\": .5}"
      F:1:7: expected a number such as 0.5, preceded by a comma or a colon
    "{\\"a\\": ,}"
      F:1:7: a value is missing before this comma
    "{\\"a\\": 1]}"
      F:1:8: unmatched closing bracket
    "{\\"a\\": 1}}"
      F:1:9: unmatched closing bracket
    "{a: 1}"
      F:1:2: keys and strings must be in double quotes: "text"
    "{\\"a\\": @}"
      F:1:7: unexpected character
    "\\r\\n{\\r  \\"a\\" 1}"
      F:3:7: expected a number such as 0.5, preceded by a comma or a colon"
  `);
});

test("encodings", async () => {
  const text = '{"a": "ä"}';
  const little = Buffer.from(text, "utf16le");
  const big = Buffer.from(little).swap16();
  const marked = (mark: readonly number[], rest: Uint8Array) => Uint8Array.of(...mark, ...rest);
  const utf8 = new TextEncoder().encode(text);
  for (const bytes of [
    utf8,
    marked([0xef, 0xbb, 0xbf], utf8),
    marked([0xff, 0xfe], little),
    marked([0xfe, 0xff], big),
  ]) {
    expect(await read(bytes)).toBe('{"a":"ä"}');
  }
  const nul =
    "unexpected null character, as in UTF-16 without a byte-order mark, UTF-32 or binary data; save the file as UTF-8";
  const latin = Buffer.from('{\n"aä": 1}', "latin1");
  expect([
    await read(latin),
    await read(marked([0xef, 0xbb, 0xbf], latin)),
    await read('{"a\0": 1}'),
    await read(little),
    await read(big),
    await read(marked([0xff, 0xfe], Uint8Array.of(0x7b, 0, 0, 0xd8, 0x7d, 0))),
  ]).toEqual([
    "F:2:3: not valid UTF-8; save the file as UTF-8",
    "F:2:3: not valid UTF-8; save the file as UTF-8",
    `F:1:4: ${nul}`,
    `F:1:2: ${nul}`,
    `F:1:1: ${nul}`,
    "F:1:2: not valid UTF-16LE; save the file as UTF-8",
  ]);
  expect([decodeText(new Uint8Array(0), "F"), decodeText(Uint8Array.of(0x61), "F")]).toEqual(["", "a"]);
});

test("keeps a U+FFFD that the file really contains", async () => {
  expect(await read('{"a": "\ufffd"}')).toBe('{"a":"\ufffd"}');
});

test("the place of a value", () => {
  const text = '{\n  "z": [1, {"b": 2}],\r\n  "a": [3,\r {"b": 4, "c": 5}]\n}';
  const json = JsonFile.parse(new TextEncoder().encode(text), "F");
  const places = [[], ["a"], ["a", 0], ["a", 1, "c"], ["a", 1, "d"], ["a", 7], ["x"], ["a", 0, "b"]];
  expect(places.map((path) => json.place(path))).toEqual([
    "F:1:1",
    "F:3:8",
    "F:3:9",
    "F:4:16",
    "F:4:2",
    "F:3:8",
    "F:1:1",
    "F:3:9",
  ]);
  expect([placeIn("F", "a\r\nb\rc\nd", 0), placeIn("F", "a\r\nb\rc\nd", 7)]).toEqual(["F:1:1", "F:4:1"]);
});

test("plain JSON has the value that JSON.parse gives it", () => {
  const bytesOf = (text: string) => new TextEncoder().encode(text);
  fc.assert(
    fc.property(fc.json({ maxDepth: 5, stringUnit: "binary" }), (text) => {
      expect(JsonFile.parse(bytesOf(text), "F").value).toEqual(JSON.parse(text));
    }),
  );
});

test("a key may occur once in each object", async () => {
  expect(await read('{"a": {"a": 1}, "b": [{"a": 2}, {"a": 3}]}')).toBe('{"a":{"a":1},"b":[{"a":2},{"a":3}]}');
  expect(await read('[{"a": 1,\n"\\u0061": 2}]')).toBe('F:2:1: the key "a" is already in line 1; write each key once');
});

test("brackets may be nested 32 levels deep, and do not count in strings and comments", async () => {
  const nested = (depth: number, inner = "") => "[".repeat(depth) + inner + "]".repeat(depth);
  expect(await read(nested(32, '"[[" /* [[ */'))).toBe(nested(32, '"[["'));
  for (const text of [nested(33), "[".repeat(100_000)])
    expect(await read(text)).toBe("F:1:33: objects and arrays may be nested at most 32 levels deep");
});

test.each(['\\"', "/* "])("a large file of %s is refused in linear time", async (part) => {
  expect(await read(part.repeat(300_000))).toMatch(/^F:1:\d+: /);
});
