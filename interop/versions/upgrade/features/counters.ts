/** Counters: each member ends with the number of all confirmed additions, also in a counter with a time to live. */
import type { Feature } from "../feature.ts";
import { reachOf, type Scope, scopedName } from "../history.ts";

const HOUR_MS = 3_600_000;

export const counters = (scope: Scope): Feature => ({
  name: `counters of the scope ${scope}`,
  start(node, { name, record }) {
    const [lasting, expiring] = [node.counter("lasting", { scope }), node.counter("expiring", { scope })];
    /** Names a member's latest addition that this node has. */
    const latestOf = (member: string) => `${member}/${lasting.contribution(scopedName(member, scope))}`;
    return {
      async step() {
        await Promise.all([lasting.add(1), expiring.add(1, { ttl: HOUR_MS })]);
        record("sent", { id: latestOf(name) });
        for (const member of reachOf(name, scope)) record("got", { id: latestOf(member) });
      },
      view: () => ({ lasting: Number(lasting.value()), expiring: Number(expiring.value()) }),
    };
  },
  lacking: (phase) => phase.unheard(scope),
  losses: (history) =>
    history.wrongViews((name) => {
      const additions = history.all("sent", reachOf(name, scope)).length;
      return { lasting: additions, expiring: additions };
    }),
});
