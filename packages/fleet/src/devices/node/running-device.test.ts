/** Tests which files, listeners and sockets a device has, in virtual time, with a real folder and a network without peers. */
import { getEventListeners } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Hardware } from "@hearsay/node/platform/hardware";
import { type Platform, seededPlatform } from "@hearsay/node/platform/platform";
import { Scheduler } from "@hearsay/node/time/scheduler";
import { afterAll, expect, test } from "vitest";
import { turns, until } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { createDeviceOn } from "../../rollouts/node/devices/create-device.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-running-device-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function stand(name: string, options: object = {}, hardware: Hardware = { serial: "", cards: [] }) {
  const time = new FakeTime();
  let isOpen = false;
  /** No peer answers. */
  const binding = {
    bound: { port: 4000 },
    drive: () => ({
      start: () => (isOpen = true),
      run: (command: () => void) => command(),
      close: async () => void (isOpen = false),
    }),
  };
  const platform: Platform = {
    ...seededPlatform(1),
    scheduler: new Scheduler(time),
    bind: async () => binding as never,
    hardware: async () => hardware,
  };
  const path = join(folder, name);
  const device = await createDeviceOn(platform, {
    name,
    seeds: ["10.0.0.1"],
    awakeMs: 1000,
    periodMs: 600_000,
    files: { folder: path },
    ...options,
  });
  const events: string[] = [];
  for (const event of ["awake", "asleep"] as const) device.on(event, () => events.push(event));
  const run = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 20_000) {
      time.advance(20_000);
      await turns();
    }
  };
  return { device, events, file: join(path, "device.json"), isOpen: () => isOpen, path, run, time };
}

test("a device writes its peers at the start, once an hour, and when it is closed", async () => {
  const { device, events, file, isOpen, path, run } = await stand("d");
  const saved = () => JSON.parse(readFileSync(file, "utf8"));
  expect(saved()).toMatchObject({ name: "d", peers: [] });
  rmSync(file);
  await run(3_500_000);
  expect([existsSync(file), isOpen(), device.isAwake]).toEqual([false, false, false]);
  expect(events.filter((event) => event === "asleep").length).toBeGreaterThan(4);
  await run(700_000);
  await until(() => existsSync(file), "the file");
  rmSync(file);
  await run(1_300_000);
  expect(existsSync(file)).toBe(false);
  await device.close();
  expect(saved()).toMatchObject({ name: "d", port: 4000 });
  expect(readdirSync(path)).not.toContain("lock");
});

test("a closed device leaves neither a listener nor an open network, and wakes up no more", async () => {
  const abort = new AbortController();
  const { device, events, isOpen, run } = await stand("e", { signal: abort.signal });
  await until(() => isOpen());
  expect(getEventListeners(abort.signal, "abort")).toHaveLength(1);
  const file = device.fetchFile("app").catch(errorText);
  await device.close();
  expect([await file, getEventListeners(abort.signal, "abort"), isOpen()]).toEqual([
    expect.stringContaining("CLOSED | "),
    [],
    false,
  ]);
  const { length } = events;
  await run(1_300_000);
  expect([events.length, isOpen()]).toEqual([length, false]);
  expect(await device.wake().catch(errorText)).toContain("CLOSED | ");
  const other = await stand("f", { signal: abort.signal });
  abort.abort();
  await other.device.close();
  expect(other.device.isAwake).toBe(false);
});

test("a machine keeps its name if some of its network cards are missing at a start", async () => {
  const names = new Set<string>();
  for (const cards of [["a", "b"], [], ["a"], ["b"]]) {
    const { device } = await stand("cards", { name: undefined }, { serial: "", cards });
    await device.close();
    names.add(device.name);
  }
  expect(names.size).toBe(1);
});

test("a copy of a folder on another machine gets a name of its own", async () => {
  const { logger, lines } = recordingLogger();
  const warnings = () => lines.flatMap(({ level, message }) => (level === "warn" ? message : []));
  const start = async (machine: string, options: object = {}) => {
    const { device, path } = await stand(
      "image",
      { name: undefined, logger, ...options },
      { serial: machine, cards: [] },
    );
    await device.close();
    return { name: device.name, path };
  };
  const { name: first } = await start("1");
  expect(await start("1")).toMatchObject({ name: first });
  expect(warnings()).toEqual([]);
  const image = readFileSync(join(folder, "image", "device.json"));
  const { name: second, path } = await start("2");
  expect(second).not.toBe(first);
  expect(warnings()).toEqual([
    `${path} was copied from another device (${first}); this device has been renamed to ${second}`,
  ]);
  expect(await start("2")).toMatchObject({ name: second });
  // A read-only image.
  writeFileSync(join(path, "device.json"), image);
  expect(await start("2")).toMatchObject({ name: second });
  // A file of an earlier version does not say where it was written. The next start knows.
  const file = join(path, "device.json");
  const { hardware: _, ...earlier } = JSON.parse(readFileSync(file, "utf8"));
  writeFileSync(file, JSON.stringify(earlier));
  expect([await start("3"), (await start("4")).name === second]).toMatchObject([{ name: second }, false]);
  expect(await start("5", { name: "given" })).toMatchObject({ name: "given" });
});
