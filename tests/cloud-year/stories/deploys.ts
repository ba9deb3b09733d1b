/** Deploys, with and without a leave. */
import type { Story } from "../story.ts";
import { PAGES } from "../traffic.ts";
import { callsIn, changingOwners, crashes, silentLosses } from "./bounds.ts";

export const deploys: readonly Story[] = [
  {
    name: "calm",
    summary: "Five servers run without a fault.",
    servers: 5,
    async play() {},
    bounds: {},
  },
  {
    name: "deploy",
    summary: "Four servers are replaced, two at a time. The old ones leave, and their addresses vanish.",
    servers: 4,
    async play(cloud) {
      for (const old of [0, 2]) {
        cloud.add(2);
        await cloud.wait(3);
        cloud.retire(old, old + 1);
        await cloud.wait(3);
      }
    },
    bounds: changingOwners,
  },
  {
    name: "deploy-killed",
    summary:
      "Four servers are replaced, two at a time. The old ones are killed, and their addresses vanish a second later.",
    servers: 4,
    async play(cloud) {
      for (const old of [0, 2]) {
        cloud.add(2);
        await cloud.wait(3);
        cloud.kill(old, old + 1);
        await cloud.wait(1);
        cloud.vanish(old, old + 1);
        await cloud.wait(4);
      }
    },
    bounds: crashes({ lost: 2, of: 6 }, { lost: 2, of: 6 }),
  },
  {
    name: "deploy-vanishing",
    summary: "Four servers are replaced, two at a time. The old ones vanish without a leave.",
    servers: 4,
    async play(cloud) {
      for (const old of [0, 2]) {
        cloud.add(2);
        await cloud.wait(3);
        cloud.vanish(old, old + 1);
        await cloud.wait(8);
      }
    },
    bounds: silentLosses({ lost: 2, of: 6 }, { lost: 2, of: 6 }),
  },
  {
    name: "blue-green",
    summary: "Four new servers start together, and then the four old ones leave together.",
    servers: 4,
    async play(cloud) {
      cloud.add(4);
      await cloud.wait(3);
      cloud.retire(0, 1, 2, 3);
    },
    bounds: changingOwners,
  },
  {
    name: "blue-green-vanishing",
    summary: "Four new servers start together, and then the four old ones vanish together.",
    servers: 4,
    async play(cloud) {
      cloud.add(4);
      await cloud.wait(3);
      cloud.vanish(0, 1, 2, 3);
    },
    bounds: silentLosses({ lost: 4, of: 8 }),
  },
  {
    name: "restarts",
    summary: "Three servers with state files leave and restart under their names, one at a time.",
    servers: 3,
    hasStateFiles: true,
    async play(cloud) {
      for (const machine of [0, 1, 2]) {
        cloud.leave(machine);
        await cloud.wait(2);
        cloud.restart(machine);
        await cloud.wait(3);
      }
    },
    bounds: changingOwners,
  },
  {
    name: "restarts-killed",
    summary: "Three servers with state files are killed and restart under their names, one at a time.",
    servers: 3,
    hasStateFiles: true,
    async play(cloud) {
      for (const machine of [0, 1, 2]) {
        cloud.kill(machine);
        await cloud.wait(1);
        cloud.restart(machine);
        await cloud.wait(4);
      }
    },
    bounds: crashes({ lost: 1, of: 3 }, { lost: 1, of: 3 }, { lost: 1, of: 3 }),
  },
  {
    name: "all-killed",
    summary: "Three servers with state files are killed together, and restart 15 s later.",
    servers: 3,
    hasStateFiles: true,
    async play(cloud) {
      cloud.kill(0, 1, 2);
      await cloud.wait(15);
      cloud.restart(0, 1, 2);
    },
    bounds: {
      ...changingOwners,
      "wait for start": [4, "servers that all start wait up to 4 s for a ready member"],
      "lost hits": [PAGES, "only shared keys and counters survive"],
      "miscounted hits": [callsIn(11), "all hits of the warm-up are lost"],
      "skipped ticks": [1, "the ticks of the 15 s collapse into one"],
    },
  },
];
