// A Hocuspocus extension for several servers. Each server has a replica of the documents that its clients have open.
// The owner of a document gets each edit before Hocuspocus confirms it, and only the owner uses the database.
import { applyAwarenessUpdate, encodeAwarenessUpdate } from "y-protocols/awareness";
import { messageYjsSyncStep1 } from "y-protocols/sync";
import * as Y from "yjs";

const REPAIR_MS = 5000;
/** The transaction origin of the updates from other servers. */
const remote = { source: "local", skipStoreHooks: true };

/** `saveMs` is the interval of the saves. Lower values lose fewer edits in a crash, at the cost of more writes. */
export function hearsayExtension(node, { database, saveMs = 10_000 }) {
  const ring = node.ring({ service: "hocuspocus" });
  const channel = node.channel("hocuspocus");
  const replicas = new Map();
  serveOwnedDocuments(node, ring, database, saveMs);

  async function sync(document) {
    const { name } = document;
    const { update, vector } = await ring.request(name, "yjs-read", { name, vector: Y.encodeStateVector(document) });
    Y.applyUpdate(document, update, remote);
    await ring.request(name, "yjs-write", { name, update: Y.encodeStateAsUpdate(document, vector) });
  }

  function publish(name, kind, update) {
    channel.publish({ name, kind, update: Buffer.from(update).toString("base64") }).catch(report);
  }

  async function receive() {
    for await (const { value } of channel.subscribe({ self: false })) {
      const document = replicas.get(value.name);
      if (!document) continue;
      const update = Buffer.from(value.update, "base64");
      if (value.kind === "edit") Y.applyUpdate(document, update, remote);
      else applyAwarenessUpdate(document.awareness, update, remote);
    }
  }
  receive().catch(report);

  // Anti-entropy: a replica gets the edits that it has missed, and returns the edits that a crashed owner had not saved.
  setInterval(() => {
    for (const document of replicas.values()) sync(document).catch(report);
  }, REPAIR_MS).unref();

  return {
    extensionName: "Hearsay",
    async onLoadDocument({ document }) {
      const forget = () => replicas.get(document.name) === document && replicas.delete(document.name);
      replicas.set(document.name, document);
      document.on("destroy", forget);
      // If the owner crashes during the first attempt, the second attempt waits for the next owner.
      const loaded = sync(document).catch(() => sync(document));
      loaded.catch(forget);
      await loaded;
    },
    async beforeSync({ documentName: name, connection, type, payload }) {
      if (type === messageYjsSyncStep1 || connection.readOnly) return;
      try {
        await ring.request(name, "yjs-write", { name, update: payload });
      } catch (error) {
        // A client reconnects and resends its edits only when its socket closes.
        connection.webSocket.close();
        throw error;
      }
    },
    // The edits of a direct connection bypass `beforeSync`.
    onStoreDocument: ({ document }) => sync(document),
    onChange({ documentName, update, transactionOrigin }) {
      if (transactionOrigin !== remote) publish(documentName, "edit", update);
    },
    onAwarenessUpdate({ documentName, awareness, added, updated, removed, transactionOrigin }) {
      if (transactionOrigin === remote) return;
      publish(documentName, "awareness", encodeAwarenessUpdate(awareness, [...added, ...updated, ...removed]));
    },
  };
}

function serveOwnedDocuments(node, ring, database, saveMs) {
  const copies = new Map();

  async function load(copy) {
    const { state, epoch } = await database.load(copy.name);
    if (state) Y.applyUpdate(copy.document, state);
    Object.assign(copy, { saved: Y.encodeStateAsUpdate(copy.document), epoch });
  }

  function drop(copy) {
    if (copies.get(copy.name) === copy) copies.delete(copy.name);
  }

  async function open(name) {
    if (!copies.has(name)) copies.set(name, { name, document: new Y.Doc(), saving: Promise.resolve() });
    const copy = copies.get(name);
    copy.isIdle = false;
    copy.loading ??= load(copy).catch((error) => {
      drop(copy);
      throw error;
    });
    await copy.loading;
    return copy.document;
  }

  async function write(copy) {
    const state = Y.encodeStateAsUpdate(copy.document);
    if (Buffer.compare(state, copy.saved) !== 0 && !(await database.save(copy.name, state, copy.epoch))) {
      drop(copy);
      throw new Error(`document ${copy.name} is not saved, because another server has loaded it`);
    }
    copy.saved = state;
  }

  /** The saves of a copy run in order, so that an older state never overwrites a newer one. */
  function save(copy) {
    const saved = copy.saving.then(() => copy.loading).then(() => write(copy));
    copy.saving = saved.catch(() => {});
    return saved;
  }

  ring.onRelease(async ({ isReleased }) => {
    const released = [...copies.values()].filter(({ name }) => isReleased(name));
    released.forEach(drop);
    const saves = released.map(save);
    await Promise.allSettled(saves); // one failure must not end the hand-over of the other documents
    await Promise.all(saves);
  });
  node.handle("yjs-write", async ({ name, update }) => Y.applyUpdate(await open(name), update));
  node.handle("yjs-read", async ({ name, vector }) => {
    const document = await open(name);
    return { update: Y.encodeStateAsUpdate(document, vector), vector: Y.encodeStateVector(document) };
  });

  // A copy leaves the memory after a whole interval without a request.
  async function saveAll() {
    const saves = [...copies.values()].map(async (copy) => {
      const wasIdle = copy.isIdle;
      copy.isIdle = true;
      await save(copy);
      if (wasIdle && copy.isIdle) drop(copy);
    });
    await Promise.all(saves.map((saved) => saved.catch(report)));
    setTimeout(saveAll, saveMs).unref();
  }
  saveAll();
}

function report(error) {
  if (error.code !== "LEFT" && error.code !== "CLOSED") console.error(error);
}
