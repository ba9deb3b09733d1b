// Four workers with node:cluster: node cluster.mjs
import cluster from "node:cluster";
import { fileURLToPath } from "node:url";

cluster.setupPrimary({ exec: fileURLToPath(new URL("app.mjs", import.meta.url)) });
// When this process ends, the workers get `disconnect`, and leave the pool.
for (let i = 0; i < 4; i++) cluster.fork();
