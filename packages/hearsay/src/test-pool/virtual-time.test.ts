/** Tests virtual time with a world in which nothing happens. */
import { expect, test } from "vitest";
import { watchedDisk } from "./real-disk.ts";
import { VirtualTime } from "./virtual-time.ts";

test.each<[string, (path: string) => Promise<unknown>]>([
  ["stat", watchedDisk.stat],
  ["close", async (path) => (await watchedDisk.open(path, "r")).close()],
  ["readFile", watchedDisk.readFile],
])("no time passes while the disk works on %s", async (_, operation) => {
  const world = {
    now: 0,
    at: () => {},
    runUntil(_done: () => boolean, limitMs: number) {
      this.now += limitMs;
      return undefined;
    },
  };
  const time = new VirtualTime(world);
  let looks = 0;
  const work = async () => {
    for (; looks < 200; looks++) await operation(import.meta.filename);
  };
  void work();
  expect(await time.advance(1000, () => looks === 200)).toBe(true);
  expect(world.now).toBe(0);
});
