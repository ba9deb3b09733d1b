/** Machines that crash, reboot, freeze or are lost for good. */
import type { Story } from "../story.ts";
import { PAGES, PAGES_PER_ROUND } from "../traffic.ts";
import { callsIn, crashes, silentLosses } from "./bounds.ts";

/** The time until a lone server has declared four peers failed: seconds. Its probes slow down, and each suspicion lasts 24 s. */
const LONE_VERDICTS = 60;

export const losses: readonly Story[] = [
  {
    name: "reboot",
    summary: "One of five machines loses its power, and is back after 80 s.",
    servers: 5,
    hasStateFiles: true,
    async play(cloud) {
      cloud.vanish(4);
      await cloud.wait(80);
      cloud.restart(4);
    },
    bounds: silentLosses({ lost: 1, of: 5 }),
  },
  {
    name: "reboot-of-three",
    summary: "One of three machines loses its power, and is back after 80 s.",
    servers: 3,
    hasStateFiles: true,
    async play(cloud) {
      cloud.vanish(2);
      await cloud.wait(80);
      cloud.restart(2);
    },
    bounds: {
      ...silentLosses({ lost: 1, of: 3 }),
      "lost hits": [PAGES + 44, "among fewer than five owners, the return empties the cache; the loss itself costs 44"],
    },
  },
  {
    name: "freeze",
    summary: "One of five servers freezes for 15 s, as in a live migration.",
    servers: 5,
    async play(cloud) {
      cloud.freeze(0, 15);
      await cloud.wait(15);
    },
    bounds: {
      ...silentLosses({ lost: 1, of: 5 }),
      "false verdicts": [4, "each peer declares the frozen server failed"],
      "warning accused": [1, "the frozen server tells of its pause"],
      "rejected ring.request": [
        12,
        "as for a lost server; and the calls that have waited at this one find its connections closed",
      ],
      "lost hits": [PAGES, "the frozen server's pages miss, move twice, and its own reads find its connections closed"],
      "wait for publish": [1, "the frozen server must first return to the pool"],
    },
  },
  {
    name: "crash-of-two",
    summary: "One of two servers crashes, and restarts after 20 s.",
    servers: 2,
    async play(cloud) {
      cloud.kill(1);
      await cloud.wait(20);
      cloud.restart(1);
    },
    bounds: {
      ...crashes({ lost: 1, of: 2 }),
      "warning isolated": [1, "the log tells once that the last peer is gone; health reports nothing"],
    },
  },
  {
    name: "spot",
    summary: "Two of five machines vanish, and are replaced after 20 s. Then two more vanish, and are replaced.",
    servers: 5,
    async play(cloud) {
      for (const lost of [0, 2]) {
        cloud.vanish(lost, lost + 1);
        await cloud.wait(20);
        cloud.add(2);
        await cloud.wait(5);
      }
    },
    bounds: silentLosses({ lost: 2, of: 5 }, { lost: 2, of: 5 }),
  },
  {
    name: "loss-then-scale-in",
    summary: "Three of seven machines vanish. After 20 s, two of the four others leave.",
    servers: 7,
    async play(cloud) {
      cloud.vanish(4, 5, 6);
      await cloud.wait(20);
      cloud.retire(2, 3);
    },
    bounds: silentLosses({ lost: 3, of: 7 }),
  },
  {
    name: "loss-then-restarts",
    summary: "One of three machines vanishes. After 15 s, the two others leave and restart, one at a time.",
    servers: 3,
    async play(cloud) {
      cloud.vanish(2);
      await cloud.wait(15);
      for (const machine of [0, 1]) {
        cloud.leave(machine);
        await cloud.wait(12);
        cloud.restart(machine);
        await cloud.wait(3);
      }
    },
    bounds: {
      ...silentLosses({ lost: 1, of: 3 }),
      "warning isolated": [2, "the log of each server tells once that its last peer is gone; health reports nothing"],
    },
  },
  {
    name: "only-survivor",
    summary: "Four of five machines vanish together. A second server starts after three minutes.",
    servers: 5,
    async play(cloud) {
      cloud.vanish(1, 2, 3, 4);
      await cloud.wait(180);
      cloud.add(4);
    },
    bounds: {
      ...silentLosses({ lost: 4, of: 5 }),
      "rejected cache.delete": [
        callsIn(181),
        "the survivor may be the one that is cut off, until a second owner starts",
      ],
      "rejected ring.request": [callsIn(LONE_VERDICTS * 0.8), "the silent owners keep their keys until the verdicts"],
      "rejected publish": [
        callsIn(LONE_VERDICTS - 30),
        "a message waits 30 s for a subscriber that is listed as alive",
      ],
      "wait for publish": [30, "a message waits 30 s for a subscriber that is listed as alive"],
      "lost hits": [
        PAGES_PER_ROUND * callsIn(LONE_VERDICTS * 0.8) + 2 * PAGES,
        "the silent owners' pages miss until the verdicts, and once more; and their replacement empties the cache",
      ],
      "skipped ticks": [LONE_VERDICTS / 10, "the ticks that become due until the verdicts collapse into one"],
      "reason minority": [LONE_VERDICTS - 24, "from the third verdict to the fourth"],
      "reason isolated": [181 - 24, "from the last verdict to the start of the second server"],
      "reason cache-isolated": [181 - 24, "from the verdicts to the start of the second server"],
      "warning isolated": [1, "the survivor cannot tell the loss from a partition"],
      "warning health": [2, "isolated and cache-isolated each last over a minute"],
    },
  },
];
