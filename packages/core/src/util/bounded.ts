/** Bounds for a `Map` or a `Set`, which keep the order of insertion. Functions, not a class: a table costs no further object. */

/** Deletes the oldest entries until at most `limit` are left. */
export function evictOldest<K>(table: Map<K, unknown> | Set<K>, limit: number): void {
  for (let size = table.size; size > limit; size--) table.delete(table.keys().next().value!);
}

/** Sets an entry and makes it the newest, also if the key was there (LRU). Evicts the oldest beyond `limit`. */
export function setNewest<K, V>(table: Map<K, V>, key: K, value: V, limit: number): void {
  table.delete(key);
  table.set(key, value);
  evictOldest(table, limit);
}
