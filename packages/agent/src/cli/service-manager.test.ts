/** A script in place of `systemd-notify` records its arguments. interop/deploy/systemd.full.test.ts runs the real program. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { needsShell } from "../../../../tests/needs.ts";
import { main } from "../../test/composed.ts";
import { ServiceManager } from "./service-manager.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-notify-"));
const seen = join(folder, "seen");
const install = (script: string) =>
  writeFileSync(join(folder, "systemd-notify"), `#!/bin/sh\n${script}`, { mode: 0o755 });

beforeEach(() => {
  vi.stubEnv("PATH", `${folder}:${process.env.PATH}`);
  vi.stubEnv("NOTIFY_SOCKET", "@/supervisor");
});
afterEach(() => vi.unstubAllEnvs());
afterAll(() => rmSync(folder, { recursive: true }));

test("messages arrive in order, at the socket that later children do not inherit", needsShell, async () => {
  install(`case $1 in READY*) sleep 0.1;; esac; echo "$NOTIFY_SOCKET $*" >> ${seen}`);
  const manager = new ServiceManager({ env: process.env, ownsProcess: true });
  expect(process.env).not.toHaveProperty("NOTIFY_SOCKET");
  void manager.notify("READY=1", "STATUS=a b");
  await manager.notify("STOPPING=1");
  expect(readFileSync(seen, "utf8")).toBe("@/supervisor READY=1 STATUS=a b\n@/supervisor STOPPING=1\n");
});

test("a message that cannot be sent is reported, and the next one is sent", needsShell, async () => {
  install("exit 1");
  const manager = new ServiceManager({ env: process.env });
  await expect(manager.notify("READY=1")).rejects.toThrow("systemd-notify exited with code 1");
  install("");
  await manager.notify("READY=1");
  vi.stubEnv("PATH", "/nowhere");
  await expect(manager.notify("READY=1")).rejects.toThrow("ENOENT");
});

test("a wrong flag does not make a service manager restart the agent", async () => {
  const io = { out: () => {}, err: () => {} };
  expect(await main(["agent", "-nosuch"], { ...io, env: { NOTIFY_SOCKET: "@/supervisor" } })).toBe(78);
  expect(await main(["agent", "-nosuch"], { ...io, env: {} })).toBe(1);
});

test("without a service manager nothing is started", async () => {
  vi.stubEnv("PATH", "/nowhere");
  const manager = new ServiceManager({ env: {} });
  expect(manager.isPresent).toBe(false);
  await manager.notify("READY=1");
});
