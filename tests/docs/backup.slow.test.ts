/** Runs the commands for backup, reset and restore in docs/guides/replicated-state.md. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode } from "hearsay";
import { expect, onTestFinished, test, vi } from "vitest";
import { counterHistory, oldCounter } from "../counter-history.ts";
import { needsShell } from "../needs.ts";

const page = readFileSync(new URL("../../docs/guides/replicated-state.md", import.meta.url), "utf8");
const section = page.split("### Backup, restore and reset")[1]!;
const [backup, reset, restore] = [...section.matchAll(/^```sh\n(.*?)^```/gms)].map(([, commands]) => commands!);

test("a backup of a running member restores its keys, its history and its latest additions", needsShell, async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay backup-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const env = { ...process.env, STATE: join(folder, "state"), BACKUP: join(folder, "backup") };
  const run = (commands: string | undefined) => execFileSync("sh", ["-ec", commands!], { env });
  const start = () => createNode({ name: "keeper", bind: "127.0.0.1:0", stateFile: env.STATE });
  writeFileSync(`${env.STATE}.log`, counterHistory(300, 200));

  await using first = await start();
  await first.shared.set("price", 5);
  await first.saveState();
  await first.counter(oldCounter(0)).add(7);
  run(backup);
  await first.shared.delete("price");
  await first.close();
  run(reset);
  expect(readdirSync(folder)).toEqual(["backup"]);
  run(restore);

  await using restored = await start();
  expect([restored.shared.get("price"), restored.counter(oldCounter(0)).value()]).toEqual([5, 307n]);
  expect(warn.mock.calls).toMatchObject([[expect.stringContaining("state.history"), { code: "HEARSAY_HISTORY_FILE" }]]);
});
