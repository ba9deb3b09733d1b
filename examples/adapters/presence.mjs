// The users that are connected to any member. Each member has one key for each of its users, so the users of a failed member go offline.
const prefix = "online/";

// Calls onChange(user, isOnline) for a user's first connection in the pool, and graceMs after the last one.
export function createPresence(node, onChange, { graceMs = 10_000 } = {}) {
  const online = new Set();
  const servers = new Set();
  const timers = new Map(); // of the users in their grace time
  const connections = new Map(); // of this process, by user

  function report(user, isOnline) {
    clearTimeout(timers.get(user));
    timers.delete(user);
    if (isOnline === online.has(user)) return;
    online[isOnline ? "add" : "delete"](user);
    onChange(user, isOnline);
  }
  function review({ key }) {
    const user = key.slice(prefix.length);
    for (const name of servers) if (node.state.of(name).get(key)) return report(user, true);
    if (online.has(user) && !timers.has(user)) timers.set(user, setTimeout(report, graceMs, user, false).unref());
  }
  function reviewServer(name) {
    servers[["alive", "leaving"].includes(node.member(name)?.status) ? "add" : "delete"](name);
    node.state.of(name).entries(prefix).forEach(review);
  }
  node.on("state-change", (change) => change.key.startsWith(prefix) && review(change));
  // A ring also reports members that flap. Member events also report members that have drained the ring.
  node.ring({}).on("change", ({ added, removed }) => [...added, ...removed].forEach(reviewServer));
  for (const event of ["member-join", "member-leave", "member-failed"]) node.on(event, (one) => reviewServer(one.name));
  for (const { name } of node.members()) reviewServer(name);

  async function count(user, change) {
    const open = (connections.get(user) ?? 0) + change;
    if (open > 0) connections.set(user, open);
    else connections.delete(user);
    await (open > 0 ? node.state.set(prefix + user, true) : node.state.delete(prefix + user));
  }
  return { online, connect: (user) => count(user, 1), disconnect: (user) => count(user, -1) };
}
