import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { Fleet } from "./fleet.ts";

test("a device that replaces another one is new: it has no chunks, and has sent nothing", () => {
  const minute = 60_000;
  const devices = { devices: 50, size: 1_000_000, periodMs: 10 * minute, awakeMs: 5 * minute, powered: 1 };
  // A tenth of the devices is replaced in an hour.
  const network = { churn: 0.1, loss: 0.001, linkBytes: 1_000_000, publisherBytes: 10_000_000 };
  const fleet = new Fleet({ ...devices, ...network }, new Rng(1), () => true);
  fleet.run(300 * minute);
  const before = Array.from({ length: 50 }, (_, device) => fleet.idOf(device));
  const { complete, replaced } = fleet;
  expect(complete).toBeGreaterThan(40);
  let seen = 0;
  for (let i = 0; i < 36_000 && seen < 3; i++) {
    fleet.run(1000);
    const device = before.findIndex((id, at) => fleet.idOf(at) !== id);
    if (device < 0) continue;
    seen++;
    before[device] = fleet.idOf(device);
    expect(fleet.isComplete(device)).toBe(false);
    expect(fleet.sent[device]).toBeLessThan(1000);
    expect(fleet.received[device]).toBeLessThan(300_000);
  }
  expect(fleet.replaced - replaced).toBe(seen);
  expect(seen).toBe(3);
});
