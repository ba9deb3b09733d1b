/** Lets the keys and the hybrid clock of a replica precede the messages of its zone (`mesh/src/model/ahead.ts`). */
import type { ZoneScope } from "@hearsay/mesh/model/extension";
import type { Update } from "../model/updates.ts";
import { OpenDeletions } from "./open-deletions.ts";
import type { AheadParts } from "./parts.ts";
import { PrecedingClock } from "./preceding-clock.ts";
import { RecentOwnKeys } from "./recent-own-keys.ts";
import { RecentSharedKeys } from "./recent-shared-keys.ts";

/** Returns the function to call after each write or deletion of this node. */
export function sendKeysAhead(scope: ZoneScope, parts: AheadParts): (update: Update, now: number) => void {
  const { name, ahead } = scope;
  const { shared, maps } = parts;
  const sharedKeys = new RecentSharedKeys(parts);
  const ownKeys = new RecentOwnKeys(parts);
  const openDeletions = new OpenDeletions();
  for (const data of [new PrecedingClock(parts), sharedKeys, ownKeys, openDeletions]) ahead.add(data);
  shared.followsDeletion = (key) => openDeletions.isKnown(key, scope.now);
  return (update, now) => {
    if ("owner" in update) {
      ownKeys.note(name, { id: update.generation, from: update.from, to: maps.own.maxVersion }, now);
      return;
    }
    sharedKeys.note(name, update.key, now);
    const deletion = shared.absent.get(update.key);
    if (deletion?.writer === name) openDeletions.noteOwn(update.key, deletion, now);
  };
}
