// Runs server.ts in two zones through the loss of a bridge: npm run design two-data-centres
import { finish, freeAddress, Program, step, waitFor } from "../processes.ts";

const euBridges = [await freeAddress(), await freeAddress()];
const usBridges = [await freeAddress(), await freeAddress()];

async function startZone(zone: string, bridges: string[]): Promise<Program[]> {
  const seed = await freeAddress();
  const common = { ZONE: zone, HEARSAY_SEEDS: seed, WAN_SEEDS: [...euBridges, ...usBridges].join(",") };
  const first = new Program("server", `${zone}-1`, { ...common, WAN_BIND: bridges[0], HEARSAY_BIND: seed });
  await waitFor([first], "banner: Welcome");
  const second = new Program("server", `${zone}-2`, { ...common, WAN_BIND: bridges[1] });
  const third = new Program("server", `${zone}-3`, common);
  await waitFor([second, third], "banner: Welcome");
  return [first, second, third];
}

step("The zones eu and us start. In each zone, servers 1 and 2 are the bridges");
const [eu1, eu2, eu3] = await startZone("eu", euBridges);
const [us1, us2, us3] = await startZone("us", usBridges);

step("eu-3 changes the banner");
eu3.type("Sale today");
await waitFor([eu1, eu2, eu3, us1, us2, us3], "banner: Sale today");

step("The bridge eu-1 crashes (SIGKILL)");
await eu1.kill("SIGKILL");
await waitFor([eu2, eu3], "eu-1 has failed");

step("us-3 changes the banner, which reaches eu through the bridge eu-2");
us3.type("Sold out");
await waitFor([eu2, eu3, us1, us2, us3], "banner: Sold out");

await finish();
