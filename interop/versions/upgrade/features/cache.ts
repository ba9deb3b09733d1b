/** The cache: the entries move with their owners, and a deleted entry stays deleted. */
import type { NodeError } from "hearsay";
import type { Feature } from "../feature.ts";
import { processOf } from "../history.ts";
import { VERSIONS, zoneMembers } from "../versions.ts";

/** A write to an owner that is paused for 10 s rejects, and the manual tells programs to repeat it. */
async function repeated(write: () => Promise<unknown>): Promise<void> {
  await write().catch((error: NodeError) => (error.code === "TIMED_OUT" ? write() : Promise.reject(error)));
}

/** Each step sets a new entry. Every fifth step deletes the entry of the step before it. */
export const cache = (kind: "plain" | "majority"): Feature => ({
  name: `${kind} cache`,
  start(node, { name, version, library, record }) {
    const cache = library.createCache(node, { name: kind, maxBytes: 2 ** 24, majority: kind === "majority" });
    const self = processOf({ name, version });
    const writers = zoneMembers(name).flatMap((name) => VERSIONS.map((version) => processOf({ name, version })));
    /** The entry under a process's own name holds the number of its steps. */
    const stepsOf = async (writer: string) => Number((await cache.get(writer)) ?? 0);
    return {
      async step(id, count) {
        record("sent", { id });
        await Promise.all([id, self].map((key) => repeated(() => cache.set(key, count))));
        record("done", { key: id, value: count });
        // A `set` that waits for a hand-over can end as a deletion, because it must not replace a later write (`write-attempts.ts`).
        if ((await cache.get(id)) === undefined) record("refused", { key: id });
        if (count % 5 === 0) {
          await repeated(() => cache.delete(`${self}/${count - 1}`));
          record("done", { key: `${self}/${count - 1}` });
        }
        await Promise.all(writers.map(async (writer) => record("got", { id: `${writer}/${await stepsOf(writer)}` })));
      },
      async view() {
        const entries: Record<string, unknown> = {};
        for (const writer of writers) {
          const keys = Array.from({ length: await stepsOf(writer) }, (_, i) => `${writer}/${i + 1}`);
          await Promise.all(keys.map(async (key) => (entries[key] = await cache.get(key))));
        }
        return entries;
      },
    };
  },
  lacking: (phase) => phase.unheard("zone"),
  losses(history) {
    const missed = history.all("refused");
    // Hand-overs take a small share of the time.
    if (missed.length > history.all("sent").length / 10)
      return [`${missed.length} entries missed just after their set`];
    const mayMiss = new Set(missed.map(({ key }) => key));
    return history.wrongViews(
      (name) => history.written(zoneMembers(name)),
      (key, value) => value === undefined && mayMiss.has(key),
    );
  },
});
