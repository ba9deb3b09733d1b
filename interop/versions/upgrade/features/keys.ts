/** Replicated keys: each member ends with all confirmed writes and deletions. */
import type { Feature } from "../feature.ts";
import { reachOf, type Scope } from "../history.ts";
import { zoneMembers } from "../versions.ts";

/** Each step writes a new key. Every fifth step deletes the key of the step before it. */
export const sharedKeys = (scope: Scope): Feature => ({
  name: `shared keys of the scope ${scope}`,
  start({ shared }, { record }) {
    async function follow() {
      for await (const { key } of shared.watch("", { scope })) record("got", { id: key });
    }
    void follow();
    let previous = "";
    return {
      async step(id, count) {
        record("sent", { id });
        await shared.set(id, count, { scope });
        record("done", { key: id, value: count });
        if (count % 5 === 0) {
          await shared.delete(previous, { scope });
          record("done", { key: previous });
        }
        previous = id;
      },
      view: () => Object.fromEntries(shared.entries("", { scope }).map(({ key, value }) => [key, value])),
    };
  },
  lacking: (phase) => phase.unheard(scope),
  losses: (history) => history.wrongViews((name) => history.written(reachOf(name, scope))),
});

/** Each step replaces one key. Every tenth value exceeds a packet. */
export const ownKeys: Feature = {
  name: "own keys",
  start({ state }, { name, record }) {
    const lastOf = (member: string) => state.of(member).get<string>("last")?.trim();
    return {
      async step(id, count) {
        record("sent", { id });
        await state.set("last", count % 10 === 0 ? id.padEnd(3000) : id);
        record("done", { key: name, value: id });
        for (const member of zoneMembers(name)) record("got", { id: lastOf(member) ?? "" });
      },
      view: () => Object.fromEntries(zoneMembers(name).map((member) => [member, lastOf(member)])),
    };
  },
  lacking: (phase) => phase.unheard("zone"),
  losses: (history) => history.wrongViews((name) => history.written(zoneMembers(name))),
};
