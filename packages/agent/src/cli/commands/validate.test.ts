import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { main } from "../../../test/composed.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-validate-command-"));
afterAll(() => rmSync(folder, { recursive: true }));

async function validate(settings: object) {
  const file = join(folder, "agent.json");
  writeFileSync(file, JSON.stringify({ bind: "127.0.0.1", ...settings }));
  const [out, err]: [string[], string[]] = [[], []];
  const io = { out: (text: string) => void out.push(text), err: (text: string) => void err.push(text), env: {} };
  const code = await main(["validate", file], io);
  return [code, out.join(""), err.join("").replaceAll(file, "FILE")];
}

test("a line for each problem; the exit code is 0 only without problems", async () => {
  expect(await validate({ node_name: "a" })).toEqual([0, "The configuration is valid\n", ""]);
  const warning = "warning: logging to syslog is not supported: ";
  const valid = expect.stringMatching(new RegExp(`^${warning}.*\nThe configuration is valid\n$`));
  expect(await validate({ enable_syslog: true })).toEqual([0, valid, ""]);
  const keyless = expect.stringMatching(
    /^warning: .* no key is set; .*does not see flags\nThe configuration is valid\n$/,
  );
  expect(await validate({ bind: "0.0.0.0" })).toEqual([0, keyless, ""]);
  const one = expect.stringMatching(/^FILE:1:\d+: "profile".*\n$/);
  expect(await validate({ profile: "fast" })).toEqual([1, "", one]);
  const two = expect.stringMatching(/^FILE:1:\d+: "profile".*\nFILE:1:\d+: "protocol".*\n$/);
  expect(await validate({ profile: "fast", protocol: 9 })).toEqual([1, "", two]);
});
