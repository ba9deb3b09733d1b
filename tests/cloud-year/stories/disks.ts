/** One of three servers with state files has trouble with its disk. */
import type { Bounds, Story } from "../story.ts";
import { callsIn, changingOwners, crashes } from "./bounds.ts";

/** The disk is full for 20 s, and the node retries its save within 10 s. A third of the calls reach that server. */
const fullDisk: Bounds = {
  "rejected shared.set": [callsIn(30) / 3, "the server with the full disk cannot log the change"],
  "rejected shared.delete": [callsIn(30) / 3 / 4, "the server with the full disk cannot log the change"],
  "rejected counter.add": [callsIn(30) / 3, "the server with the full disk cannot log the change"],
  "reason state-file": [31, "until the first save that succeeds"],
  "warning state-file": [6, "each of at most two processes warns once for each of three files"],
};

/** Only the calls that must be logged wait for a slow disk. The restart at the beginning attaches that disk. */
function slowDisk(seconds: number, reason: string): Bounds {
  return {
    ...changingOwners,
    "wait for shared.set": [seconds, reason],
    "wait for shared.delete": [seconds, reason],
    "wait for counter.add": [seconds, reason],
  };
}

export const disks: readonly Story[] = [
  {
    name: "full-disk",
    summary: "A disk is full for 20 s.",
    servers: 3,
    hasStateFiles: true,
    async play(cloud) {
      cloud.setDiskFull(2, true);
      await cloud.wait(20);
      cloud.setDiskFull(2, false);
    },
    bounds: fullDisk,
  },
  {
    name: "full-disk-restart",
    summary: "A disk is full for 20 s. Meanwhile its server is killed, and restarts.",
    servers: 3,
    hasStateFiles: true,
    async play(cloud) {
      cloud.setDiskFull(2, true);
      await cloud.wait(5);
      cloud.kill(2);
      await cloud.wait(1);
      cloud.restart(2);
      await cloud.wait(14);
      cloud.setDiskFull(2, false);
    },
    bounds: { ...crashes({ lost: 1, of: 3 }), ...fullDisk },
  },
  {
    name: "slow-disk",
    summary: "Each call of a disk takes 0.1 s, for 20 s.",
    servers: 3,
    hasStateFiles: true,
    async play(cloud) {
      const disk = cloud.attachSlowDisk(2);
      await cloud.wait(5);
      await disk.slowDown({ callSeconds: 0.1, seconds: 20 });
    },
    bounds: slowDisk(3, "a change waits for a save that is under way, about 20 calls, and then for its own write"),
  },
  {
    name: "stalled-disk",
    summary: "A disk answers no call for 15 s.",
    servers: 3,
    hasStateFiles: true,
    async play(cloud) {
      const disk = cloud.attachSlowDisk(2);
      await cloud.wait(5);
      await disk.slowDown({ callSeconds: 15, seconds: 15 });
    },
    bounds: slowDisk(15, "a change is confirmed when the log has it"),
  },
];
