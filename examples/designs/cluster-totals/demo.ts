// Runs server.ts through a crash and a restart: npm run design cluster-totals
import { request } from "node:http";
import { finish, freeAddress, Program, step, waitFor } from "../processes.ts";

const gossip = [await freeAddress(), await freeAddress(), await freeAddress()];
const http = [await freeAddress(), await freeAddress(), await freeAddress()];

async function start(index: number): Promise<Program> {
  const name = `web-${index + 1}`;
  const [HTTP_HOST, HTTP_PORT] = http[index].split(":");
  const pool = { HEARSAY_SEEDS: gossip[0], HEARSAY_BIND: gossip[index] };
  const server = new Program("server", name, { ...pool, HTTP_HOST, HTTP_PORT, DATA_DIR: name });
  await waitFor([server], /^requests: /);
  return server;
}

/** Begins uploads that stay open until their server ends. */
function upload(address: string, count: number): void {
  for (let i = 0; i < count; i++) {
    const open = request(`http://${address}`, { method: "POST" });
    open.on("error", () => {}); // the server's end resets the connection
    open.write("data");
  }
}

step("Three servers start. A server's load is its number of open requests");
const web1 = await start(0);
const [web2, web3] = await Promise.all([start(1), start(2)]);

step("The servers get 1, 2 and 9 long requests");
upload(http[0], 1);
upload(http[1], 2);
upload(http[2], 9);
await waitFor([web1, web2, web3], "requests: 12, mean load: 4.0");

step("web-3 crashes (SIGKILL): its requests stay in the total, and its load leaves the mean");
await web3.kill("SIGKILL");
await waitFor([web1, web2], "requests: 12, mean load: 1.5");

step("web-3 restarts, and gets 3 new requests");
const restarted = await start(2);
upload(http[2], 3);
await waitFor([web1, web2, restarted], "requests: 15, mean load: 2.0");

await finish();
