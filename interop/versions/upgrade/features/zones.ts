/** The federation: no zone is lost, user events cross the zones, and the overview and an aggregate count all members. */
import type { Feature } from "../feature.ts";
import { NAMES } from "../versions.ts";

export const zones: Feature = {
  name: "zones",
  start(node, { record }) {
    node.on("zone-lost", ({ zone }) => record("problem", { value: `the zone ${zone} is lost` }));
    node.on("remote-failed", ({ name }) => record("problem", { value: `${name} has failed` }));
    node.on("user-event", ({ name }) => record("got", { id: name }));
    const aggregate = node.aggregate("one", () => 1, { scope: "all", roundMs: 200 });
    return {
      async step(id, count) {
        const counts = [(await node.zones()).memberCount, Math.round(aggregate.read()?.count ?? 0)];
        if (counts.every((members) => members === NAMES.length)) record("done");
        // Bridges forward only a few events a second.
        if (count % 3 !== 1) return;
        record("sent", { id });
        await node.userEvent(id, "", { scope: "all" });
      },
      view: async () => ({ members: (await node.zones()).memberCount }),
    };
  },
  lacking: (phase) => [...phase.unheard("all"), ...phase.without("done")],
  losses: (history) => history.wrongViews(() => ({ members: NAMES.length })),
};
