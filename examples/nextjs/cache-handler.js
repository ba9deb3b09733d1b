// A cache in the memory of each process. A channel carries the tags of `revalidateTag` to all processes.
const MAX_ENTRIES = 1000;
const entries = new Map();
let subscribed;

export default class CacheHandler {
  async get(key) {
    await subscribe();
    return entries.get(key) ?? null;
  }

  async set(key, value, context) {
    // Data has its tags in the context, and a page has them in a header.
    const tags = context.tags ?? value?.headers?.["x-next-cache-tags"]?.split(",") ?? [];
    entries.delete(key);
    entries.set(key, { value, tags, lastModified: Date.now() });
    if (entries.size > MAX_ENTRIES) entries.delete(entries.keys().next().value);
  }

  async revalidateTag(tagOrTags) {
    const tags = [tagOrTags].flat();
    evict(tags);
    const node = await globalThis.hearsay;
    await node?.channel("revalidate").publish(tags);
  }

  resetRequestCache() {}
}

/** Resolves when this process receives all revalidations. `next build` also uses the cache, but has no node. */
async function subscribe() {
  const node = await globalThis.hearsay;
  if (node) await (subscribed ??= follow(node));
}

async function follow(node) {
  const messages = node.channel("revalidate").subscribe({ self: false, onMissed: () => entries.clear() });
  void evictFor(messages);
  await messages.ready;
}

async function evictFor(messages) {
  for await (const { value: tags, restarted } of messages) {
    if (restarted) entries.clear();
    else evict(tags);
  }
}

function evict(tags) {
  for (const [key, entry] of entries) {
    if (entry.tags.some((tag) => tags.includes(tag))) entries.delete(key);
  }
}
