/** Rate limits: the members of a zone count each client's hits together, and exactly. */
import { type Feature, patiently } from "../feature.ts";
import { zoneOf } from "../versions.ts";

const CLIENTS = 7;
const WINDOW_MS = 3_600_000;

export const rateLimits: Feature = {
  name: "rate limits",
  start(node, { name, library, record }) {
    const store = library.expressStore(node, { ...patiently, prefix: "upgrade" });
    store.init({ windowMs: WINDOW_MS, limit: 100 });
    return {
      async step(_, count) {
        const key = `${zoneOf(name)}-client-${count % CLIENTS}`;
        record("done", { key, value: (await store.increment(key)).totalHits });
      },
    };
  },
  lacking: (phase) => phase.without("done"),
  losses: (history) => history.wrongCounts(),
};
