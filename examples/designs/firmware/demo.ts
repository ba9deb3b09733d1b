// Rolls out a good and a bad image to four devices, in seconds instead of hours: npm run design firmware
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { finish, folder, freeAddress, Program, step, waitFor } from "../processes.ts";

step("The operator makes the key that signs roll-outs");
const operator = new Program("operator-key", "operator", {});
await waitFor([operator], /^[\w-]{43}$/);

const seed = await freeAddress();
const common = {
  HEARSAY_SEEDS: seed,
  OPERATOR_KEYS: operator.lines.at(-1)!,
  PERIOD_MS: "2000",
  AWAKE_MS: "1500",
  HEALTHY_FOR_MS: "8000", // the shortest gate: four periods
  CANARIES: "1",
};

function writeImage(file: string, image: { version: string; works: boolean }): void {
  writeFileSync(join(folder, file), JSON.stringify(image));
}
writeImage("firmware-1.0.bin", { version: "1.0", works: true });
writeImage("firmware-2.0.bin", { version: "2.0", works: true });
writeImage("firmware-3.0.bin", { version: "3.0", works: false });

step("A gateway and four devices start");
const gateway = new Program("gateway", "gateway", { ...common, HEARSAY_BIND: seed });
await waitFor([gateway], "ready");
const devices = ["meter-1", "meter-2", "meter-3", "meter-4"].map((name) => {
  writeImage(`${name}.flash`, { version: "1.0", works: true });
  return new Program("device", name, { ...common, DATA_DIR: name, FLASH_FILE: `${name}.flash` });
});
await waitFor(devices, "sleeps between check-ins");

step("The good image 2.0 goes to a canary, and then to all devices");
const good = new Program("release", "release-2", common, ["1.0", "2.0"]);
await waitFor([good], "2.0 is complete");
await waitFor(devices, "booted 2.0, self-test passed");
await good.ended; // only one process at a time can use the operator's folder

step("The bad image 3.0 stops at its canary, which returns to 2.0");
const bad = new Program("release", "release-3", common, ["2.0", "3.0"]);
await waitFor([bad], /^3\.0 is rolled back/);

await finish();
