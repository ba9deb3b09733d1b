/**
 * Later versions must derive the same key and tokens from the account's secret file. Otherwise an upgraded member leaves its pool, and
 * clients lose their access. Each archive has such a file, and what its release has derived from it.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { accountSecret } from "@hearsay/node/keys/account-secret";
import { expect, test } from "vitest";
import { temporaryHome } from "../../packages/node/src/testing/temporary-home.ts";
import { storedFile, versionsSince } from "./samples.ts";

test.each(versionsSince("0.14.0"))("the secret file of %s gives the same key and tokens", (version) => {
  const folder = join(temporaryHome(), ".hearsay");
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(join(folder, "secret"), storedFile(version, "home/.hearsay/secret"), { mode: 0o600 });
  const derived = { gossip: accountSecret("gossip"), rpc: accountSecret("rpc"), http: accountSecret("http") };
  expect(derived).toEqual(JSON.parse(storedFile(version, "derived-secrets.json").toString()));
});
