/** Tests the window against links whose bandwidth the open uploads share equally. */

import { defaultInboundLimits } from "@hearsay/node/network/inbound-streams";
import { expect, test } from "vitest";
import { defaultUploads, requestMs } from "../../files/protocol/upload-slots.ts";
import { UploadWindow } from "./upload-window.ts";

const stepMs = 100;
const bytesPerStep = (mbit: number) => 125 * mbit * stepMs;
const links = (count: number, mbit: number) => new Array<number>(count).fill(mbit);

/** Each device wants two chunks at a time. `run` simulates two minutes, and measures the rate in the second minute. */
function fleet(linksMbit: readonly number[], chunkBytes = 256 * 1024) {
  const window = new UploadWindow();
  const devices = linksMbit.map((mbit, i) => ({ mbit, slots: window.slotsFor(`d${i}`, 60_000), asksAt: 0, open: 0 }));
  const uploads = new Set<{ device: (typeof devices)[0]; since: number; left: number; end(now: number): void }>();
  let now = 0;
  const ask = () => {
    for (const device of devices) {
      if (device.open === 2 || device.asksAt > now) continue;
      device.asksAt = now + device.slots.waitMs(chunkBytes, now);
      if (device.asksAt > now) continue;
      device.open++;
      uploads.add({ device, since: now, left: chunkBytes, end: device.slots.take(chunkBytes, now) });
    }
  };
  const run = (uplinkMbit: number) => {
    const seen = { mbit: 0, missed: 0, mostOpen: 0 };
    for (const endAt = now + 120_000; now < endAt; now += stepMs) {
      ask();
      seen.mostOpen = Math.max(seen.mostOpen, uploads.size);
      const share = uplinkMbit / uploads.size;
      for (const upload of uploads) {
        const mbit = Math.min(share, upload.device.mbit / upload.device.open);
        if (endAt - now <= 60_000) seen.mbit += (mbit * stepMs) / 60_000;
        upload.left -= bytesPerStep(mbit);
        if (upload.left > 0 && now - upload.since < requestMs) continue;
        if (upload.left > 0) seen.missed++;
        upload.device.open--;
        uploads.delete(upload);
        upload.end(now + stepMs);
      }
    }
    return seen;
  };
  return { run };
}

test.each([1, 40, 100, 200])("%i devices fill their links", (count) => {
  expect(fleet(links(count, 1)).run(1000).mbit).toBeGreaterThan(0.9 * count);
});

test.each([1, 10, 50])("an uplink of %i Mbit/s is full, and no chunk misses its deadline", (uplink) => {
  const { mbit, missed } = fleet(links(200, 1)).run(uplink);
  expect(mbit).toBeGreaterThan(0.95 * uplink);
  expect(missed).toBe(0);
});

test("the window narrows when the uplink becomes thin", () => {
  const { run } = fleet(links(200, 1));
  run(1000);
  run(5);
  expect(run(5).missed).toBe(0);
});

test("devices that have taken all slots and stopped reading block no others", () => {
  expect(fleet([...links(8, 0), ...links(40, 1), ...links(40, 0)]).run(1000).mbit).toBeGreaterThan(0.9 * 40);
});

test("uploads take at most half of the incoming streams, and 64 MiB", () => {
  expect(fleet(links(300, 1)).run(1000).mostOpen + defaultUploads).toBe(defaultInboundLimits.maxStreams / 2);
  expect(fleet(links(100, 4), 1024 * 1024).run(1000).mostOpen).toBe(64);
});
