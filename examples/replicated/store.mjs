// A key-value store in the style of Dynamo. A ring chooses three replicas for each key, a read or write needs two of them, and the
// last write wins. Every member with the tag role=store must open the store.
// Guide: docs/guides/build-your-own.md
import { randomUUID } from "node:crypto";

const REPLICAS = 3;
const QUORUM = 2;
const REPAIR_INTERVAL_MS = 1000;
/** A batch of the largest entries must fit into a request of 4 MiB. */
const BATCH_ENTRIES = 200;
const MAX_ENTRY_BYTES = 16 * 1024;

export function openStore(node) {
  const ring = node.ring({ role: "store" });
  const replicasOf = (key) => ring.owners(key, REPLICAS).map(({ name }) => name);
  /** This member's copies, by key: `{ key, value, time, id }`. */
  const entries = new Map();
  /** The keys that another replica may lack. */
  const unconfirmed = new Set();

  function merge(batch) {
    for (const entry of batch) {
      if (!isNewer(entry, entries.get(entry.key))) continue;
      entries.set(entry.key, entry);
      unconfirmed.add(entry.key);
    }
  }
  const handlers = [node.handle("store/merge", merge), node.handle("store/read", (key) => entries.get(key))];

  async function readNewest(key) {
    const replies = await quorum(replicasOf(key).map((member) => node.request(member, "store/read", key)));
    return replies.reduce((newest, entry) => (isNewer(entry, newest) ? entry : newest));
  }

  async function get(key) {
    return (await readNewest(key))?.value;
  }

  async function set(key, value) {
    const bytes = Buffer.byteLength(JSON.stringify([key, value]));
    if (bytes > MAX_ENTRY_BYTES) throw new RangeError(`the entry has ${bytes} bytes; want at most ${MAX_ENTRY_BYTES}`);
    // The write must win against the stored entry, even if this member's clock is behind.
    const stored = await readNewest(key);
    const entry = { key, value, time: Math.max(Date.now(), (stored?.time ?? 0) + 1), id: randomUUID() };
    await quorum(replicasOf(key).map((member) => node.request(member, "store/merge", [entry])));
  }

  /** Sends each unconfirmed entry to its other replicas. */
  async function repair() {
    const byMember = new Map();
    for (const key of unconfirmed) {
      for (const member of replicasOf(key)) {
        if (!byMember.has(member)) byMember.set(member, []);
        byMember.get(member).push(entries.get(key));
      }
    }
    byMember.delete(node.name);
    unconfirmed.clear();
    await Promise.all(Array.from(byMember, ([member, unsent]) => sendEntries(member, unsent)));
  }

  async function sendEntries(member, unsent) {
    try {
      while (unsent.length > 0) {
        await node.request(member, "store/merge", unsent.slice(0, BATCH_ENTRIES));
        unsent.splice(0, BATCH_ENTRIES);
      }
    } catch {
      // The next round tries again, with the replicas of that time.
      for (const { key } of unsent) unconfirmed.add(key);
    }
  }

  function markAllUnconfirmed() {
    for (const key of entries.keys()) unconfirmed.add(key);
  }
  ring.on("change", markAllUnconfirmed);
  // A quick restart empties a replica without changing the ring.
  node.on("member-restart", markAllUnconfirmed);

  let isRepairing = false;
  const timer = setInterval(async () => {
    if (isRepairing) return;
    isRepairing = true;
    await repair();
    isRepairing = false;
  }, REPAIR_INTERVAL_MS);

  function close() {
    clearInterval(timer);
    ring.off("change", markAllUnconfirmed);
    node.off("member-restart", markAllUnconfirmed);
    for (const handler of handlers) handler.close();
  }
  return { get, set, close };
}

/** The random id breaks ties, so that all replicas choose the same entry. */
function isNewer(entry, other) {
  if (entry === undefined) return false;
  if (other === undefined) return true;
  return entry.time === other.time ? entry.id > other.id : entry.time > other.time;
}

/** Resolves to the first replies that form a quorum, so that a silent replica delays no call. */
function quorum(requests) {
  return new Promise((resolve, reject) => {
    const replies = [];
    const counted = requests.map(async (request) => {
      replies.push(await request);
      if (replies.length === QUORUM) resolve([...replies]);
    });
    Promise.allSettled(counted).then((results) => {
      if (replies.length >= QUORUM) return;
      const errors = results.filter(({ status }) => status === "rejected").map(({ reason }) => reason);
      reject(new AggregateError(errors, `no quorum: ${replies.length} of ${QUORUM} replicas have answered`));
    });
  });
}
