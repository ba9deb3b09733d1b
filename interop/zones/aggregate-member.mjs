/** A member with a fixed value in an aggregate over all zones. Prints its reading four times a second, and leaves on SIGTERM. */
import { createNode } from "hearsay";

const { options, value, roundMs } = JSON.parse(process.argv[2]);
const node = await createNode({ ...options, insecure: true });
const load = node.aggregate("load", () => value, { scope: "all", roundMs });
setInterval(() => console.log(JSON.stringify(load.read() ?? null)), 250);
process.once("SIGTERM", async () => {
  await node.leave();
  process.exit();
});
