import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Pattern } from "./pattern.ts";

const maxPatternLength = 1024;
const matches = (pattern: string, text: string) => Pattern.compile(pattern)?.test(text);

describe("Pattern", () => {
  it.each([
    ["^web$", "web", true],
    ["^web$", "webs", false],
    ["web", "my-web-1", true],
    [".*", "", true],
    ["", "anything", true],
    ["^a|b$", "ax", true],
    ["^a|b$", "xb", true],
    ["^(a|b)$", "ax", false],
    ["(?i)WEB", "web", true],
    ["(?i:W)eb", "wEb", false],
    ["(?i)ÄRGER", "ärger", true],
    ["a(?i)b(?-i)c", "aBc", true],
    ["a(?i)b(?-i)c", "aBC", false],
    ["(?P<name>x)(?<other>y)", "xy", true],
    ["^db-[0-9]{2,3}$", "db-12", true],
    ["^db-[0-9]{2,3}$", "db-1234", false],
    ["^a{2}$", "aa", true],
    ["^a{2,}$", "aaaaa", true],
    ["a{,2}", "a{,2}", true],
    ["^a*?b+?$", "aab", true],
    ["^[^a-c]$", "d", true],
    ["^[]a]$", "]", true],
    ["^[a-]$", "-", true],
    ["^[[:digit:][:^space:]]$", "x", true],
    ["^\\d+\\.\\d+$", "1.22", true],
    ["^\\pL\\p{Greek}\\P{Lu}$", "xΩa", true],
    ["\\bcat\\b", "a cat!", true],
    ["\\bcat\\b", "concat", false],
    ["\\Bcat", "concat", true],
    ["\\Bcat", "a cat", false],
    ["\\Qa.b\\E+$", "a.bbb", true],
    ["^\\x41\\x{1F600}$", "A😀", true],
    ["^\\x{10FFFF}$", "\u{10ffff}", true],
    ["^.$", "😀", true],
    ["^😀a$", "😀a", true],
    ["^😀b$", "😀ab", false],
    ["^😀?a$", "a", true],
    ["a.c", "a\nc", false],
    ["(?s)a.c", "a\nc", true],
    ["(?m)^b$", "a\nb\nc", true],
    ["^b$", "a\nb\nc", false],
    ["\\Ab\\z", "b", true],
    ["a\\z", "a\nb", false],
    ["\\Ab", "a\nb", false],
    ["(a*)*$", "aaab", true],
    ["(|a)+b", "aab", true],
    ["()", "", true],
    ["^\\Q\\Ea$", "a", true],
    ["^\\Qa+", "a+", true],
    // A NUL character is not an end of the text.
    ["a$", "a\0", false],
    ["(?m)a$", "a\0", false],
    ["^a", "\0a", false],
    ["(?m)^a", "\0a", false],
  ])("%s on %j is %s", (pattern, text, expected) => {
    expect(matches(pattern, text)).toBe(expected);
  });

  it.each([
    "\\x{110000}",
    "(",
    ")",
    "[",
    "[b-a]",
    "*",
    "a**",
    "a{1001}",
    "a{3,2}",
    "\\p{Latn1}",
    "\\P{^Greec}",
    "\\pX",
    "\\",
    "\\1",
    "\\Z",
    "(?=a)",
    "(?!a)",
    "(?<!a)",
    "(?i",
    "(?)",
  ])("%s is broken", (pattern) => {
    expect(Pattern.compile(pattern)).toBeUndefined();
  });

  // The definitions are those of RE2's syntax page.
  it.each([
    ["\\d", /[0-9]/],
    ["\\D", /[^0-9]/],
    ["\\w", /[0-9A-Za-z_]/],
    ["\\W", /[^0-9A-Za-z_]/],
    ["\\s", /[\t\n\f\r ]/],
    ["\\S", /[^\t\n\f\r ]/],
    ["[[:alnum:]]", /[0-9A-Za-z]/],
    ["[[:alpha:]]", /[A-Za-z]/],
    ["[[:ascii:]]", /\p{ASCII}/u],
    ["[[:blank:]]", /[\t ]/],
    ["[[:cntrl:]]", /[^ -~\u0080-\uffff]/],
    ["[[:digit:]]", /[0-9]/],
    ["[[:graph:]]", /[!-~]/],
    ["[[:lower:]]", /[a-z]/],
    ["[[:print:]]", /[ -~]/],
    ["[[:punct:]]", /[!-/:-@[-`{-~]/],
    ["[[:space:]]", /[\t\n\v\f\r ]/],
    ["[[:upper:]]", /[A-Z]/],
    ["[[:word:]]", /[0-9A-Za-z_]/],
    ["[[:xdigit:]]", /[0-9A-Fa-f]/],
    ["[[:^alpha:]]", /[^A-Za-z]/],
    ["\\p{Any}", /.|\n/s],
    ["\\pN", /\p{N}/u],
    ["\\PL", /\P{L}/u],
    ["\\p{^Lu}", /\P{Lu}/u],
    ["\\p{Latin}", /\p{sc=Latin}/u],
  ])("%s has the characters of %s", (name, expected) => {
    const pattern = Pattern.compile(`^${name}$`)!;
    const characters = Array.from({ length: 0x180 }, (_, code) => String.fromCodePoint(code));
    expect(characters.filter((c) => pattern.test(c))).toEqual(characters.filter((c) => expected.test(c)));
  });

  it("refuses patterns that are too long or compile to too large a program", () => {
    expect(Pattern.compile("a".repeat(maxPatternLength))).toBeDefined();
    expect(Pattern.compile("a".repeat(maxPatternLength + 1))).toBeUndefined();
    expect(Pattern.compile("((a{100}){100}){100}")).toBeUndefined();
    expect(Pattern.compile("((){1000}){1000}")).toBeUndefined();
    expect(Pattern.compile(`${"(".repeat(511)}a${")".repeat(511)}`)?.test("a")).toBe(true);
    expect(Pattern.compile("(".repeat(maxPatternLength))).toBeUndefined();
  });

  it("matches a list of hosts that fills a query", () => {
    const hosts = Array.from({ length: 55 }, (_, i) => `web-${10 + i}.eu-west-1`);
    const pattern = `^(${hosts.join("|")})$`;
    expect(hosts.filter((host) => matches(pattern, host))).toEqual(hosts);
    expect(matches(pattern, "web-99.eu-west-1")).toBe(false);
  });

  it("takes an escaped underscore, as Go does", () => {
    expect([matches("^a\\_b$", "a_b"), matches("^[\\_]$", "_")]).toEqual([true, true]);
  });

  // A step takes about fifty nanoseconds at most.
  it.each([
    ["a", 14, 21, 48],
    ["abc", 46, 22, 49],
    ["a{9}", 50, 23, 50],
    ["(?i)a", 24, 29, 128],
    ["[a-z]", 14, 21, 48],
    [`[${"b-c".repeat(40)}]`, 14, 26, 98],
    ["[[:alpha:]]", 14, 22, 58],
    ["[\\d]", 14, 22, 58],
    ["\\pL", 8014, 29, 128],
    ["(?i)\\pL", 8024, 53, 368],
  ])("%s takes %i steps to compile, %i for a character and %i for ten", (source, ...expected) => {
    const meter = { left: 1_000_000 };
    const steps = (act: () => void) => {
      const before = meter.left;
      act();
      return before - meter.left;
    };
    let pattern: Pattern | undefined;
    const compiling = steps(() => {
      pattern = Pattern.compile(source, meter);
    });
    const running = [1, 10].map((length) => steps(() => pattern!.test("-".repeat(length), meter)));
    expect([compiling, ...running]).toEqual(expected);
  });

  it("takes at most 250,000 steps for a match", () => {
    const pattern = Pattern.compile("(.?){100}x$")!;
    const matchOf = (length: number) => {
      const meter = { left: 1_000_000 };
      const found = pattern.test(`${"a".repeat(length)}x`, meter);
      return { found, steps: 1_000_000 - meter.left };
    };
    // Each further character takes the same number of steps.
    const [first, second] = [matchOf(200).steps, matchOf(201).steps];
    const most = 200 + Math.floor((250_000 - first) / (second - first));
    expect([matchOf(most).found, matchOf(most + 1).found]).toEqual([true, false]);
  });

  it("gives up a match that takes too many steps, also if the caller has more", () => {
    const pattern = Pattern.compile("(.?){600}x$")!;
    const text = `${"a".repeat(400)}x`;
    const results = [1000, 10_000_000].map((left) => {
      const meter = { left };
      return [pattern.test(text, meter), meter.left < 0];
    });
    expect([pattern.test("ax"), pattern.test(text), results]).toEqual([
      true,
      false,
      [
        [false, true],
        [false, false],
      ],
    ]);
  });

  it("is fast for patterns that are exponential in a backtracking engine", () => {
    const began = process.cpuUsage();
    expect(matches("^(a+)+$", `${"a".repeat(500)}b`)).toBe(false);
    expect(matches("(x+x+)+y", "x".repeat(500))).toBe(false);
    expect(matches("(.*)*(.*)*(.*)*[^\\s\\S]", "ab".repeat(250))).toBe(false);
    expect(matches("((x?){30}){30}y", "x".repeat(500))).toBe(false);
    expect(process.cpuUsage(began).user / 1000).toBeLessThan(2000);
  });

  it("agrees with JavaScript's engine where both syntaxes are the same", () => {
    const atom = fc.constantFrom(
      "a",
      "b",
      "c",
      ".",
      "[ab]",
      "[^a]",
      "\\w",
      "\\d",
      "\\b",
      "^",
      "$",
      "(a|b)",
      "(?:ab|c)",
      "(b|)",
    );
    const piece = fc.tuple(atom, fc.constantFrom("", "", "*", "+", "?", "{2}", "{1,2}", "*?")).map(([a, r]) => {
      const assertion = a === "\\b" || a === "^" || a === "$";
      return assertion ? a : a + r;
    });
    const pattern = fc
      .array(piece, { maxLength: 6 })
      .chain((left) =>
        fc
          .array(piece, { maxLength: 4 })
          .map((right) => (right.length > 0 ? `${left.join("")}|${right.join("")}` : left.join(""))),
      );
    const text = fc.array(fc.constantFrom("a", "b", "c", "B", "1", "-", " ", "\n")).map((letters) => letters.join(""));
    const flags = fc.constantFrom("", "i", "m", "s", "ims");
    fc.assert(
      fc.property(pattern, text, flags, flags, (source, subject, on, off) => {
        const left = [...on].filter((flag) => !off.includes(flag)).join("");
        const prefix = `${on && `(?${on})`}${off && `(?-${off})`}`;
        expect(matches(prefix + source, subject)).toBe(new RegExp(source, `u${left}`).test(subject));
      }),
      { numRuns: 3000 },
    );
  });

  it("never throws", () => {
    const source = fc.array(fc.constantFrom(..."()[]{}|*+?^$\\.,:-abdpPxQEziB<>019 "), { maxLength: 40 });
    fc.assert(
      fc.property(source, fc.string(), (letters, text) => {
        Pattern.compile(letters.join(""))?.test(text);
      }),
      { numRuns: 5000 },
    );
  });
});
