// A server that shares a setting, the site's banner, with the servers of all data centres. Each data centre is a zone
// with its own pool, and only the zones' bridges use the WAN. Type a line to change the banner everywhere.
// The banner is kept only in memory, so a stop of all servers loses it. The option `stateFile` would keep it.
// Guide: docs/fleets/federation.md
import { createInterface } from "node:readline";
import { createNode } from "hearsay";
import { optionsFromEnv, run } from "hearsay/app";

const { ZONE, WAN_SEEDS, WAN_BIND } = process.env;
if (!ZONE || !WAN_SEEDS) throw new Error("ZONE and WAN_SEEDS must be set");

const node = await createNode({
  ...optionsFromEnv(), // HEARSAY_SEEDS names servers of this zone only
  keys: [process.env.HEARSAY_ENCRYPT_KEY!], // all zones need the same key, from: npx hearsay keygen
  tags: { zone: ZONE },
  // `levels` is the option for a federation: it joins this zone to the others.
  levels: {
    seeds: WAN_SEEDS.split(","), // the same list everywhere, with two bridges of each zone
    bridges: 0, // the zone chooses no further bridges
    bind: WAN_BIND, // by default port 8302
  },
});
node.on("member-failed", ({ name }) => console.log(`${name} has failed`));
process.on("SIGHUP", () => process.emit("SIGTERM")); // also leave when the terminal closes
await run(node);

const allZones = { scope: "all" } as const;

// Any server can write. If two servers write at once, the later write wins in all zones.
createInterface({ input: process.stdin }).on("line", (line) => {
  node.shared.set("banner", line, allZones).catch(console.error);
});

// The default stays in the program. A server that wrote it at its start would overwrite the setting.
function report(): void {
  const banner = node.shared.get<string>("banner", allZones) ?? "Welcome";
  console.log(`banner: ${banner}`);
}
report();
for await (const _change of node.shared.watch("banner", allZones)) report();
