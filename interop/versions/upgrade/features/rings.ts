/** A ring with a hand-over: the owner of a document counts its edits in memory, and saves the count only when it releases the document. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Feature, patiently } from "../feature.ts";
import { zoneOf } from "../versions.ts";

/** Each member owns some of these. A step edits a third of them. */
const DOCUMENTS = Array.from({ length: 9 }, (_, i) => i);
/** A new owner that did not wait for the save would load an old count. */
const SAVE_MS = 50;

export const rings: Feature = {
  name: "rings",
  start(node, { name, site, record }) {
    const ring = node.ring();
    const open = new Map<string, number>();
    const fileOf = (key: string) => join(site.folder, key);
    const load = (key: string) => (existsSync(fileOf(key)) ? Number(readFileSync(fileOf(key), "utf8")) : 0);
    ring.onRelease(async ({ isReleased }) => {
      const moving = [...open].filter(([key]) => isReleased(key));
      for (const [key] of moving) open.delete(key);
      await sleep(SAVE_MS);
      for (const [key, edits] of moving) writeFileSync(fileOf(key), String(edits));
    });
    node.handle<{ id: string; key: string }>("edit", ({ id, key }) => {
      record("got", { id });
      open.set(key, (open.get(key) ?? load(key)) + 1);
      return open.get(key);
    });
    return {
      async step(id, count) {
        const keys = DOCUMENTS.filter((i) => i % 3 === count % 3).map((i) => `${zoneOf(name)}-document-${i}`);
        const edit = async (key: string) =>
          record("done", { key, value: await ring.request(key, "edit", { id, key }, patiently) });
        record("sent", { id });
        await Promise.all(keys.map(edit));
      },
    };
  },
  lacking: (phase) => phase.unheard("zone"),
  losses: (history) => history.wrongCounts(),
};
