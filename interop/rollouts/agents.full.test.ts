/**
 * Three agents install published files with a shell command. One file works. The other one does not: only its canary installs it, and goes
 * back.
 */
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { type Agent, mendedMs, Pool, runCli, waitFor } from "../harness.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-rollouts-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const command = join(folder, "install.sh");
writeFileSync(
  command,
  `#!/bin/sh
cd ${folder}
own=$SERF_SELF_NAME-$HEARSAY_ROLLOUT_NAME
case $HEARSAY_ROLLOUT in
  version) cat "$own.version" ;;
  apply)
    echo "$HEARSAY_BEFORE -> $HEARSAY_VERSION" >> "$own.log"
    if [ -n "$HEARSAY_FILE" ]; then cp "$HEARSAY_FILE" "$own.content"; fi
    echo "$HEARSAY_VERSION" > "$own.version" ;;
  check) ! grep -q broken "$own.content" ;;
esac
`,
);
chmodSync(command, 0o755);

const read = ({ name }: Agent, rollout: string, what: string) =>
  readFileSync(join(folder, `${name}-${rollout}.${what}`), "utf8").trim();

it("a good version is installed on all members, a broken one is rolled back by its canary", async () => {
  await using pool = new Pool("rollouts");
  const start = async (join?: Agent) => {
    const { name, address } = pool.place("agent");
    for (const rollout of ["good", "bad"]) {
      for (const what of ["version", "content", "log"]) writeFileSync(`${folder}/${name}-${rollout}.${what}`, "1\n");
    }
    const flags = ["-profile=local", "-rollout-operator=any", `-rollout=good=${command}`, `-rollout=bad=${command}`];
    return pool.hearsay({ name, address, flags, ...(join ? { join } : {}) });
  };
  const first = await start();
  const agents = [first, ...(await Promise.all([start(first), start(first)]))];
  const hearsay = (command: readonly string[], ...words: string[]) =>
    runCli("hearsay", [...command, `-rpc-addr=${first.rpc}`, ...words]);

  writeFileSync(join(folder, "good"), "works");
  writeFileSync(join(folder, "bad"), "broken");
  for (const name of ["good", "bad"]) {
    await hearsay(["publish"], "-version=2", join(folder, name));
    await hearsay(
      ["rollout", "start"],
      `-stages=${name === "good" ? "" : "10%,"}100%`,
      "-for=1s",
      "-require-files=false",
      name,
      "2",
    );
  }
  let status = "";
  const isOver = async () => {
    status = await hearsay(["rollout", "status"]);
    return /^bad +2 +rolled back.*\ngood +2 +complete$/m.test(status);
  };
  await waitFor(isOver, mendedMs, () => `${status}\n${agents.map(({ output }) => output).join("\n")}`);
  expect(agents.map((agent) => read(agent, "good", "content"))).toEqual(["works", "works", "works"]);
  await waitFor(() => agents.every((agent) => read(agent, "bad", "version") === "1"), mendedMs);
  expect(agents.map((agent) => read(agent, "bad", "log")).sort()).toEqual(["1", "1", "1\n1 -> 2\n2 -> 1"]);
});
