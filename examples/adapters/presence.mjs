// The users that are connected to any member. Each member has one key for each of its users, so the users of a failed member go offline.
// For more than 1,024 users in one process, raise `state.maxKeysPerOwner` on all members.
const prefix = "online/";

// Calls onChange(user, isOnline) for a user's first connection in the pool, and after the last one.
export function createPresence(node, onChange) {
  const online = new Set();
  const connections = new Map(); // of this process, by user

  function review(key) {
    const user = key.slice(prefix.length);
    const isOnline = node.members().some(({ name, status }) => status === "alive" && node.state.of(name).get(key));
    if (isOnline === online.has(user)) return;
    if (isOnline) online.add(user);
    else online.delete(user);
    onChange(user, isOnline);
  }
  function reviewMember({ name }) {
    for (const { key } of node.state.of(name).entries(prefix)) review(key);
  }
  node.on("state-change", ({ key }) => key.startsWith(prefix) && review(key));
  for (const event of ["member-join", "member-leave", "member-failed"]) node.on(event, reviewMember);
  node.members().forEach(reviewMember);

  async function count(user, change) {
    const open = (connections.get(user) ?? 0) + change;
    if (open > 0) connections.set(user, open);
    else connections.delete(user);
    await (open > 0 ? node.state.set(prefix + user, true) : node.state.delete(prefix + user));
  }
  return { online, connect: (user) => count(user, 1), disconnect: (user) => count(user, -1) };
}
