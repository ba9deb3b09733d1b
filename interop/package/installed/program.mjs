// A program with an isolated node. It uses each feature for the first time when a request asks for it.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createNode, metricsText } from "hearsay";
import { createDashboard } from "hearsay/dashboard";

const keys = [process.env.HEARSAY_ENCRYPT_KEY];
const node = await createNode({ name: "program", bind: "127.0.0.1:0", keys, isolate: true, rolloutOperators: "any" });
let version = "1";

async function apply(_next, { file }) {
  version = await readFile(file, "utf8");
}

const routes = {
  "/address": () => `127.0.0.1:${node.port}`,
  "/metrics": () => metricsText(node.metrics()),
  "/files": async () => (await node.files()).map(({ name }) => name),
  "/roll-out": async () => {
    await node.rollout("app", { version, apply });
    await node.rollouts.start("app", "2", { stages: [1], requireFiles: false });
  },
  "/version": () => version,
  "/leave": () => node.leave(),
};

const dashboard = createDashboard(node, { guarded: true });
const server = createServer(async (request, response) => {
  if (request.url in routes) response.end(String(await routes[request.url]()));
  else dashboard(request, response);
});
server.listen(0, "127.0.0.1", () => console.log(`http://127.0.0.1:${server.address().port}`));
