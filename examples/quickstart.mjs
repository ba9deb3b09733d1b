// Starts three nodes, stops one without a leave, and shows how the others detect the failure.
//
//     npm run build && node examples/quickstart.mjs
//
// In production each node runs in its own process on its own machine, with `bind: "0.0.0.0:7946"` (the default)
// and a key: see docs/production/encryption.md.
import { createNode } from "hearsay";

// The `local` profile detects failures faster on one machine. Omit it on a network.
const common = { bind: "127.0.0.1:0", profile: "local" };

const web1 = await createNode({ ...common, name: "web-1", tags: { role: "web" } });
const seeds = [`127.0.0.1:${web1.port}`];
const web2 = await createNode({ ...common, name: "web-2", tags: { role: "web" }, seeds });
const db = await createNode({ ...common, name: "db", tags: { role: "db" }, seeds });

while (web2.members().length < 3) await new Promise((resolve) => setTimeout(resolve, 10));
for (const { name, address, port, status, tags } of web2.members()) {
  console.log(`${name.padEnd(6)} ${address}:${port}  ${status}  role=${tags.role}`);
}

console.log("\ndb fails …");
const failed = new Promise((resolve) => web1.once("member-failed", resolve));
web1.on("member-suspect", (member) => console.log(`web-1 suspects ${member.name}`));
await db.close();

const member = await failed;
console.log(`web-1 says ${member.name} is ${member.status}. Why?\n  ${web1.why("db")?.summary}`);

const left = new Promise((resolve) => web1.once("member-leave", resolve));
await web2.leave();
await left;
console.log(`\nweb-2 leaves. Its status: ${web1.member("web-2").status}`);
await web1.close();
