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
  function reviewMember(name) {
    for (const { key } of node.state.of(name).entries(prefix)) review(key);
  }
  node.on("state-change", ({ key }) => key.startsWith(prefix) && review(key));
  // Unlike member events, a ring also reports members that flap.
  node.ring({}).on("change", ({ added, removed }) => [...added, ...removed].forEach(reviewMember));
  for (const { name } of node.members()) reviewMember(name);

  async function count(user, change) {
    const open = (connections.get(user) ?? 0) + change;
    if (open > 0) connections.set(user, open);
    else connections.delete(user);
    await (open > 0 ? node.state.set(prefix + user, true) : node.state.delete(prefix + user));
  }
  return { online, connect: (user) => count(user, 1), disconnect: (user) => count(user, -1) };
}
