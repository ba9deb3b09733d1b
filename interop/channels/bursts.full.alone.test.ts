/** A burst of channel messages among five processes. Senders wait only 5 s a minute for a slow subscriber, so the machine must be idle. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it } from "vitest";

it("five processes miss none of 50,000 messages in bursts", async () => {
  const script = fileURLToPath(new URL("../../bench/channel-scale.mjs", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [script, "--messages=50000"]);
  expect(stdout.match(/"count":50000,"missed":0/g)).toHaveLength(5);
});
