// Replicated state: a member's own keys, shared keys, a counter and an aggregate; then a restart with a state file.
//
//     npm run build && node examples/state.mjs
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode } from "hearsay";

const folder = mkdtempSync(join(tmpdir(), "hearsay-state-"));
const common = { bind: "127.0.0.1:0", profile: "local" };
const stateFile = join(folder, "web-1");

let one = await createNode({ ...common, name: "web-1", stateFile });
const two = await createNode({ ...common, name: "web-2", seeds: [`127.0.0.1:${one.port}`] });

// Each member writes its own keys, and all members can read them.
await two.state.set("load", { cpu: 0.42, jobs: 3 });
await hears(one.state, ({ member, key }) => member === "web-2" && key === "load");
console.log("load of web-2, as web-1 knows it:", one.state.of("web-2").get("load"));

// Every member can write shared keys. The last write wins on all members.
await one.shared.set("feature/search", { enabled: true });
await hears(two.shared, ({ after }) => after?.enabled === true);
await two.shared.set("feature/search", { enabled: false });
await hears(one.shared, ({ after }) => after?.enabled === false);
console.log("the feature, as web-1 knows it:", one.shared.get("feature/search"));

// Several members can add at the same time. Without a state file, a crash loses a member's latest additions.
await Promise.all([one.counter("visits").add(2), two.counter("visits").add(40)]);
await until(() => one.counter("visits").value() === 42n);
console.log("visits:", one.counter("visits").value());

// An aggregate: the mean over all members. Its rounds are short here; the default is one second.
const terms = { roundMs: 100, epochRounds: 20 };
const loads = [one.aggregate("load", () => 10, terms), two.aggregate("load", () => 30, terms)];
await until(() => loads.every((load) => Math.abs((load.read()?.mean ?? 0) - 20) < 0.1));
const { count, mean, max } = loads[0].read();
console.log(`load: mean ${mean.toFixed(1)} of ${count.toFixed(0)} members, at most ${max}`);

// After a restart, the counters and shared keys return from the state file, without any other member.
await two.leave();
await one.close();
one = await createNode({ ...common, name: "web-1", stateFile });
console.log("after the restart:", one.counter("visits").value(), one.shared.get("feature/search"));
await one.close();
rmSync(folder, { recursive: true });

/** Waits until a key fits the condition. Keys that exist already count as changes (`initial`). */
async function hears(keys, wanted) {
  for await (const change of keys.watch("", { initial: true })) if (wanted(change)) return;
}

async function until(condition) {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 50));
}
