// A Yjs document on every member. A channel carries each update, and a request fetches the updates that a member lacks.
// Guide: docs/guides/build-your-own.md
import * as Y from "yjs";

const REPAIR_INTERVAL_MS = 10_000;
/** The origin of the updates from other members, which must not be published again. */
const REMOTE = Symbol("remote");

/** Resolves when each living member has sent its content, or has failed to. */
export async function openDocument(node, name, onError = console.error) {
  const doc = new Y.Doc();
  const topic = `document/${name}`;
  const channel = node.channel(topic);

  /** A state vector says which updates this member has. The reply has the others. */
  async function repairFrom(member) {
    try {
      Y.applyUpdate(doc, await node.request(member, topic, Y.encodeStateVector(doc)), REMOTE);
    } catch (error) {
      // A member that has not opened the document has no handler.
      if (error.code !== "NO_HANDLER") onError(error);
    }
  }
  const handler = node.handle(topic, (stateVector) => Y.encodeStateAsUpdate(doc, stateVector));

  doc.on("update", (update, origin) => {
    if (origin !== REMOTE) channel.publish(update).catch(onError);
  });
  const updates = channel.subscribe({ self: false, onMissed: ({ from }) => repairFrom(from) });
  async function applyUpdates() {
    for await (const { value } of updates) Y.applyUpdate(doc, value, REMOTE);
  }
  applyUpdates().catch(onError);

  // The subscription comes first, so that no update falls between the replies and the channel.
  await updates.ready;
  // A member that joins later, as after a partition, may have updates that this copy lacks.
  const onJoin = (member) => repairFrom(member.name);
  node.on("member-join", onJoin);
  // `alive()` omits a member that has begun to stop, which may have the last copy.
  const peers = node.members().filter((member) => member.state === "alive" && member.name !== node.name);
  await Promise.all(peers.map((member) => repairFrom(member.name)));

  // Anti-entropy: a repair can fail, and a channel cannot report every loss.
  let round = 0;
  const timer = setInterval(() => {
    const members = node.alive();
    if (members.length > 0) repairFrom(members[round++ % members.length].name);
  }, REPAIR_INTERVAL_MS);

  function close() {
    clearInterval(timer);
    node.off("member-join", onJoin);
    updates.close();
    handler.close();
    doc.destroy();
  }
  return { doc, close };
}
