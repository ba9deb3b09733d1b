// Runs server.ts through a join, a crash and a leave: npm run design member-list
import { finish, freeAddress, Program, step, waitFor } from "../processes.ts";

const seed = await freeAddress();
const http = [await freeAddress(), await freeAddress(), await freeAddress()];
const [url1, url2, url3] = http.map((address) => `http://${address}`);

function start(index: number, variables = {}): Program {
  const [HTTP_HOST, HTTP_PORT] = http[index].split(":");
  return new Program("server", `web-${index + 1}`, { HEARSAY_SEEDS: seed, HTTP_HOST, HTTP_PORT, ...variables });
}

step("web-1 starts a pool");
const web1 = start(0, { HEARSAY_BIND: seed });
await waitFor([web1], /^ready/);

step("web-2 and web-3 join");
const web2 = start(1);
const web3 = start(2);
await waitFor([web1, web2, web3], new RegExp(`active: ${url1}, ${url2}, ${url3}$`));

step("A client calls the listed addresses");
for (const url of [url1, url2, url3]) {
  const response = await fetch(url);
  console.log(`  GET ${url}: ${response.status} ${(await response.text()).trim()}`);
}

step("web-1, the seed, crashes (SIGKILL)");
await web1.kill("SIGKILL");
await waitFor([web2, web3], new RegExp(`active: ${url2}, ${url3}$`));

step("web-2 leaves (SIGTERM)");
await web2.kill("SIGTERM");
await waitFor([web3], new RegExp(`active: ${url3}$`));

await finish();
