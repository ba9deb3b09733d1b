/** A scheduled job that ends its process, among real processes. */
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { launch, mayEnd } from "../children.ts";
import { waitFor } from "../harness.ts";

const program = fileURLToPath(new URL("fatal-job.mjs", import.meta.url));

test("a tick with an unhandled rejection ends two of four processes, and is given up", async () => {
  const lines: string[] = [];
  async function start(name: string, ...seeds: string[]) {
    const child = launch([process.execPath, program, name, ...seeds]);
    onTestFinished(() => void child.kill("SIGKILL"));
    const output = createInterface(child.stdout!).on("line", (line) => lines.push(line));
    const [address] = await once(output, "line");
    return { child: mayEnd(child), address };
  }
  const first = await start("a");
  const members = [first, ...(await Promise.all([..."bcd"].map((name) => start(name, first.address))))];
  const due = Date.now() + 4000;
  for (const { child } of members) child.stdin!.write(`${due}`);
  const ended = () => members.filter(({ child }) => child.exitCode !== null).length;
  const isGivenUp = () => lines.some((line) => /^HEARSAY_JOB_FAILED.*gave up/.test(line));
  await waitFor(
    () => isGivenUp() || ended() > 2,
    undefined,
    () => lines.join("\n"),
  );
  expect([lines.filter((line) => line === "run").length, ended()]).toEqual([2, 2]);
});
