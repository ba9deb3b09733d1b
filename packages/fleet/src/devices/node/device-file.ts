/** `device.json` in the folder of a device: its name and port, its machine, and the gateways and devices that it knows. */

import { join } from "node:path";
import { addressBytes } from "@hearsay/core";
import type { Disk } from "@hearsay/node/disk/disk";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import type { Hardware } from "@hearsay/node/platform/hardware";
import type { DevicePeer } from "../protocol/messages.ts";
import { hardwareOf } from "./hardware.ts";

interface SavedDevice {
  readonly name: string;
  readonly port: number;
  /** Undefined in files of earlier versions. */
  readonly hardware: Hardware | undefined;
  readonly peers: readonly DevicePeer[];
}

const pathIn = (folder: string) => join(folder, "device.json");

/**
 * Undefined if the file is missing or damaged: the device then begins anew.
 * @param offsetMs wall-clock ms at 0 of the monotonic clock
 */
export async function readDevice(folder: string, offsetMs: number, disk: Disk): Promise<SavedDevice | undefined> {
  try {
    const { name, port, hardware, peers } = JSON.parse(
      String(await disk.readFile(pathIn(folder))),
    ) as Partial<SavedDevice>;
    if (typeof name !== "string" || name === "" || !isPort(port) || !Array.isArray(peers)) return undefined;
    const known = hardwareOf(hardware);
    return { name, port, hardware: known, peers: peers.filter(isPeer).map((peer) => moved(peer, -offsetMs)) };
  } catch {
    return undefined;
  }
}

/** @throws the system's error */
export async function saveDevice(folder: string, offsetMs: number, device: SavedDevice, disk: Disk): Promise<void> {
  const peers = device.peers.map((peer) => moved(peer, offsetMs));
  await replaceFile(pathIn(folder), [`${JSON.stringify({ ...device, peers })}\n`], { disk });
}

/** The file has the times of the wall clock. If that clock is wrong, the device finds other peers at its next greeting. */
function moved({ endpoint, schedule }: DevicePeer, ms: number): DevicePeer {
  return { endpoint, schedule: schedule && { ...schedule, wokeAt: Math.round(schedule.wokeAt + ms) } };
}

/** 0: none. */
const isPort = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) <= 65_535;

function isPeer(value: unknown): value is DevicePeer {
  const { endpoint, schedule } = (value ?? {}) as Partial<DevicePeer>;
  const isPeriod = (ms: unknown) => typeof ms === "number" && ms >= 1;
  return (
    typeof endpoint?.address === "string" &&
    addressBytes(endpoint.address) !== undefined &&
    isPort(endpoint.port) &&
    (schedule === undefined ||
      (Number.isFinite(schedule.wokeAt) && isPeriod(schedule.awakeMs) && isPeriod(schedule.periodMs)))
  );
}
