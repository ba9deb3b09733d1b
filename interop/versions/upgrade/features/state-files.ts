/**
 * State files: the new version finds in them all that the member's old process has written. Peers would supply missing data, so a node
 * without peers opens a copy of the files.
 */
import { cpSync } from "node:fs";
import { join } from "node:path";
import type { HearsayNode } from "hearsay";
import type { Feature } from "../feature.ts";
import { scopedName } from "../history.ts";
import { optionsOf } from "../versions.ts";

/** The shared keys and the counts that a member has written itself. */
function ownData(node: HearsayNode): Record<string, unknown> {
  const entries = (["zone", "all"] as const).flatMap((scope) => [
    ...node.shared.entries(node.name, { scope }).map(({ key, value }) => [`${key} in ${scope}`, value]),
    ...node.counters({ scope }).map((counter) => {
      const count = node.counter(counter, { scope }).contribution(scopedName(node.name, scope));
      return [`${counter} in ${scope}`, Number(count)];
    }),
  ]);
  return Object.fromEntries(entries);
}

export const stateFiles: Feature = {
  name: "state files",
  async prepare({ name, version, site, library, record }) {
    if (version === "old") return;
    const folder = join(site.folder, "copies");
    cpSync(join(site.folder, name), join(folder, name), { recursive: true });
    const options = optionsOf(version, name, { ...site, folder });
    const bind = `${site.addresses[name]}:0`;
    const alone = await library.createNode({ ...options, bind, seeds: [], levels: { bind } });
    record("view", { value: ownData(alone) });
    await alone.close();
  },
  start: (node, { record }) => ({ stop: () => record("done", { value: ownData(node) }) }),
  // The features that write the data make the progress.
  lacking: () => [],
  losses: (history) => history.wrongViews((name) => history.all("done", [name])[0]!.value as Record<string, unknown>),
};
