// The built-in cache of Next.js, with the revalidations of all servers. A shared key has the time of each tag's latest revalidation,
// so a server that starts later, or was cut off, also learns which entries and prebuilt pages are outdated.
const PREFIX = "next/";
/** Tags with a shared key of their own. Further tags, and long ones, are hashed into buckets, which bounds the number of keys. */
const MAX_TAGS = 4096;
const MAX_TAG_BYTES = 240;
const BUCKETS = 4096;
/** Size of the cache without a build folder. */
const MAX_ENTRIES = 1000;

/** By shared key. */
const revalidatedAt = new Map();
let following;

/** The clock by which Next.js stamps its entries. */
const now = () => performance.timeOrigin + performance.now();

export default class CacheHandler {
  #store;

  constructor(options) {
    this.#store = options?.fs && options.serverDistDir ? builtInStore(options) : memoryStore;
  }

  async get(key, context = {}) {
    await followedNode();
    const entry = await (await this.#store).get(key, context);
    if (!entry) return null;
    // A page has its tags in a header. For data, `softTags` has the tags of the path that reads it.
    const ofPage = entry.value?.headers?.["x-next-cache-tags"]?.split(",");
    const tags = [ofPage, entry.tags, context.tags, context.softTags].flatMap((list) => list ?? []);
    return tags.flatMap(keysOf).some((name) => revalidatedAt.get(name) >= entry.lastModified) ? null : entry;
  }

  async set(key, value, context = {}) {
    await followedNode();
    await (await this.#store).set(key, value, context);
  }

  async revalidateTag(tagOrTags) {
    const node = await followedNode();
    const writes = [tagOrTags].flat().map((tag) => {
      const [own, bucket] = keysOf(tag);
      const fits = revalidatedAt.size < MAX_TAGS && Buffer.byteLength(tag) <= MAX_TAG_BYTES;
      const key = fits || revalidatedAt.has(own) ? own : bucket;
      revalidatedAt.set(key, now());
      return node?.shared.set(key, now());
    });
    await Promise.all(writes);
  }

  resetRequestCache() {}
}

/** The two shared keys that can have the revalidation of a tag. */
function keysOf(tag) {
  let hash = 0;
  for (const character of tag) hash = (hash * 31 + character.codePointAt(0)) % BUCKETS;
  return [`${PREFIX}tag/${tag}`, `${PREFIX}bucket/${hash}`];
}

/** Resolves to the node when `revalidatedAt` follows its shared keys. `next build` also uses the cache, but has no node. */
function followedNode() {
  if (globalThis.hearsay) following ??= follow(globalThis.hearsay);
  return following;
}

async function follow(starting) {
  const node = await starting;
  for (const { key, value } of node.shared.entries(PREFIX)) revalidatedAt.set(key, Math.min(value, now()));
  // A change counts from its arrival, because the writer's clock may be behind.
  node.on("shared-change", ({ key }) => {
    if (key.startsWith(PREFIX)) revalidatedAt.set(key, now());
  });
  return node;
}

/** Only the built-in cache can read prebuilt pages. Next.js has no public export for it. */
async function builtInStore(options) {
  const { default: exported } = await import("next/dist/server/lib/incremental-cache/file-system-cache.js");
  const FileSystemCache = exported.default ?? exported;
  return new FileSystemCache(options);
}

const entries = new Map();
const memoryStore = {
  get: (key) => entries.get(key),
  set(key, value, { tags }) {
    entries.delete(key);
    entries.set(key, { value, tags, lastModified: now() });
    if (entries.size > MAX_ENTRIES) entries.delete(entries.keys().next().value);
  },
};
