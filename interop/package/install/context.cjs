/** Loads the library and starts a node within a request's context, which a handler must not see. Each version of Node.js keeps contexts differently. */
const { AsyncLocalStorage } = require("node:async_hooks");

const user = new AsyncLocalStorage();
user.run("alice", async () => {
  const node = await require("hearsay").createNode({ name: "a", bind: "127.0.0.1:0" });
  node.handle("user", () => user.getStore() ?? "none");
  console.log(`handler: ${await node.request("a", "user")}, caller: ${user.getStore()}`);
  await node.close();
});
