/** `hearsay device` with a gateway on loopback. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode } from "hearsay";
import { afterAll, expect, test } from "vitest";
import { closedAddress } from "../../../../../tests/loopback.ts";
import { cli, failure, signal } from "../../../../agent/test/running-agents.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-device-command-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test.each([
  [[], "-join is required; specify the address of an agent started with -devices"],
  [["-join=a", "-once"], "-once requires -folder, where the device keeps its name and partial downloads"],
  [["-join=a", "-power=sun"], '-power must be mains or battery, received "sun"'],
  [["-join=a", "-period=soon"], '-period must be a duration such as 30s, received "soon"'],
  [["-join=a", "-rollout=firmware"], "-rollout must be a name and a command, such as"],
  [["-join=a", "-encrypt=short"], "-encrypt: Invalid encryption key"],
  [["-join=a", "-log-level=loud"], "-log-level: Invalid log level: loud"],
  [["-join=127.0.0.1", "-rollout=app=exit 3"], "0.0.0.0 (the default) is not a loopback address"],
  [
    ["-join=127.0.0.1", "-insecure", "-rollout=app=exit 3"],
    "-rollout-operator is required for roll-outs in a pool that has a key or is insecure",
  ],
  [
    ["-join=a", "-insecure", "-rollout-operator=any", "-rollout=app=exit 3"],
    "roll-out of app: the installed version cannot be read: exit status 3",
  ],
])("%j", async (words, message) => {
  expect(await failure("device", ...words)).toContain(message);
});

test("-once reports, installs a version, and ends", async () => {
  const files = { folder: join(folder, "gateway") };
  await using node = await createNode({ name: "a", bind: "127.0.0.1:0", profile: "local", devices: true, files });
  const installed = join(folder, "version");
  const installedOn = join(folder, "installed-on");
  writeFileSync(installed, "1.0\n");
  const command = `case $HEARSAY_ROLLOUT in
    version) cat ${installed} ;;
    apply) echo "$HEARSAY_VERSION" > ${installed}; echo "$SERF_SELF_NAME" > ${installedOn} ;;
  esac`;
  const once = async () => {
    const words = [
      "-once",
      "-period=1s",
      "-name=meter",
      "-power=battery",
      "-bind=127.0.0.1",
      `-folder=${join(folder, "device")}`,
    ];
    const run = cli("device", `-join=127.0.0.1:${node.port}`, ...words, `-rollout=firmware=${command}`);
    expect([await run.code, run.err]).toEqual([0, ""]);
    return run.out;
  };
  expect(await once()).toContain("[INFO] device: roll-out of firmware: 1.0 is healthy");
  expect(await once()).toMatch(/\[INFO\] device: running as meter\n.*\[INFO\] device: asleep after \d+\.\d s\n$/);
  await expect.poll(() => node.devices()).toMatchObject({ devices: 1, rollouts: [{ name: "firmware" }] });
  await node.rollouts.start("firmware", "2.0", { stages: [1], forMs: 4000 });
  const log: string[] = [];
  const wakeUp = async () => {
    log.push(await once());
    return (await node.rollouts.status("firmware"))!.phase;
  };
  await expect.poll(wakeUp).toBe("complete");
  expect(log.join("")).toContain("applying 2.0 in place of 1.0");
  expect([installed, installedOn].map((path) => readFileSync(path, "utf8"))).toEqual(["2.0\n", "meter\n"]);
});

test("without a gateway, -once fails; otherwise the device goes on until a signal", async () => {
  const address = await closedAddress();
  const place = [`-join=${address}`, "-bind=127.0.0.1", `-folder=${join(folder, "alone")}`];
  const run = cli("device", ...place, "-once", "-awake=100ms");
  expect([await run.code, run.err]).toEqual([1, ""]);
  expect(run.out).toContain(`[WARN] device: no gateway responded; tried ${address}`);
  const longer = cli("device", ...place);
  await expect.poll(() => longer.out).toContain("no gateway responded");
  signal("SIGINT");
  expect(await longer.code).toBe(0);
  expect(longer.out).toContain("stopping: caught signal interrupt");
});
