// Four workers with node:cluster: node cluster.mjs
import cluster from "node:cluster";
import { fileURLToPath } from "node:url";

cluster.setupPrimary({ exec: fileURLToPath(new URL("app.mjs", import.meta.url)) });
const workers = Array.from({ length: 4 }, () => cluster.fork());
process.on("SIGTERM", () => {
  for (const worker of workers) worker.process.kill();
});
