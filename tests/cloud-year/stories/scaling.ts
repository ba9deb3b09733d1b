/** An autoscaler grows the pool from 2 to 12 servers, and shrinks it again. */
import type { Story } from "../story.ts";
import { callsIn, changingOwners, crashes, silentLosses } from "./bounds.ts";

export const scaling: readonly Story[] = [
  {
    name: "scale",
    summary: "The pool grows from 2 to 12 servers, and then the ten oldest leave together.",
    servers: 2,
    async play(cloud) {
      cloud.add(10);
      await cloud.wait(8);
      cloud.retire(0, 1, 2, 3, 4, 5, 6, 7, 8, 9);
    },
    bounds: changingOwners,
  },
  {
    name: "scale-killed",
    summary:
      "The pool grows from 2 to 12 servers. The ten oldest are killed, and their addresses vanish a second later.",
    servers: 2,
    async play(cloud) {
      const oldest = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
      cloud.add(10);
      await cloud.wait(8);
      cloud.kill(...oldest);
      await cloud.wait(1);
      cloud.vanish(...oldest);
    },
    bounds: {
      ...crashes({ lost: 10, of: 12 }),
      "miscounted hits": [callsIn(19), "the two survivors may have seen no hit of the 19 s before the crash"],
    },
  },
  {
    name: "scale-vanishing",
    summary:
      "The pool grows from 2 to 12 servers. The new ones vanish in four steps, each of which a majority outlives.",
    servers: 2,
    async play(cloud) {
      cloud.add(10);
      await cloud.wait(8);
      for (const step of [[7, 8, 9, 10, 11], [4, 5, 6], [3]]) {
        cloud.vanish(...step);
        // The verdicts take up to 15 s. Health then needs an answer from each survivor, which can take two cycles of probes.
        await cloud.wait(30);
      }
      cloud.vanish(2);
    },
    bounds: silentLosses({ lost: 5, of: 12 }, { lost: 3, of: 7 }, { lost: 1, of: 4 }, { lost: 1, of: 3 }),
  },
];
