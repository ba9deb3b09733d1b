// One Hocuspocus server of a pool. Add `onAuthenticate` before other machines can reach it.
import { Server } from "@hocuspocus/server";
import { createNode } from "hearsay";
import { optionsFromEnv, run } from "hearsay/app";
import { database } from "./database.js";
import { hearsayExtension } from "./extension.js";

const node = await createNode({ ...optionsFromEnv(), tags: { service: "hocuspocus" } });
const server = new Server({
  address: "127.0.0.1",
  port: Number(process.env.PORT ?? 1234),
  quiet: true,
  stopOnSignals: false, // Hocuspocus would exit before the hand-over
  extensions: [hearsayExtension(node, { database })],
});

await server.listen();
process.on("SIGHUP", () => process.emit("SIGTERM")); // also leave when the terminal closes
await run(node, { servers: [server.httpServer], cleanup: database.close });
console.log(`Hocuspocus listens at ${server.httpURL}`);
