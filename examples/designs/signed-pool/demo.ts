// Runs member.ts with three listed keys and an unlisted key: npm run design signed-pool
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { finish, folder, freeAddress, Program, step, waitFor } from "../processes.ts";

const hearsay = fileURLToPath(new URL("dist/bin.js", import.meta.resolve("hearsay/package.json")));
const seed = await freeAddress();

/** Runs `hearsay identity init`, and returns the public key. */
function createIdentity(name: string): string {
  const args = [hearsay, "identity", "init", `${name}.json`];
  return execFileSync(process.execPath, args, { cwd: folder, encoding: "utf8", stdio: "pipe" }).trim();
}

function start(name: string, variables = {}): Program {
  return new Program("member", name, { HEARSAY_SEEDS: seed, IDENTITY_FILE: `${name}.json`, ...variables });
}

step("The operator lists three public keys in member-keys.json");
const keys = Object.fromEntries(["web-1", "web-2", "web-3"].map((name) => [name, createIdentity(name)]));
writeFileSync(join(folder, "member-keys.json"), JSON.stringify(keys));
console.log(keys);

step("web-1 and web-2 form a pool");
const web1 = start("web-1", { HEARSAY_BIND: seed });
await waitFor([web1], "members: web-1");
const web2 = start("web-2");
await waitFor([web1, web2], "members: web-1, web-2");

step("A stranger has the pool's encryption key, but its public key is not listed");
createIdentity("stranger");
await waitFor([start("stranger")], /no member has accepted this node/);

step("web-3 joins, and the stranger stays outside");
await waitFor([web1, web2, start("web-3")], "members: web-1, web-2, web-3");

await finish();
