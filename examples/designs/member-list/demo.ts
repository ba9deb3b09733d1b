// Runs server.ts through a join, a crash and a leave: npm run design member-list
import { finish, freeAddress, Program, step, waitFor } from "../processes.ts";

const seed = await freeAddress();

step("web-1 starts a pool");
const web1 = new Program("server", "web-1", { HEARSAY_SEEDS: seed, HEARSAY_BIND: seed });
await waitFor([web1], /^ready/);

step("web-2 and web-3 join");
const web2 = new Program("server", "web-2", { HEARSAY_SEEDS: seed });
const web3 = new Program("server", "web-3", { HEARSAY_SEEDS: seed });
await waitFor([web1, web2, web3], /active: web-1, web-2, web-3$/);

step("web-1, the seed, crashes (SIGKILL)");
await web1.kill("SIGKILL");
await waitFor([web2, web3], /^web-1 has failed/);
await waitFor([web2, web3], /active: web-2, web-3$/);

step("web-2 leaves (SIGTERM)");
await web2.kill("SIGTERM");
await waitFor([web3], "web-2 has left; active: web-3");

await finish();
