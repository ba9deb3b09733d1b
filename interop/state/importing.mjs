// @ts-check
/** A node that exits while an import has filled the key log and waits for a save, for `exits.test.ts`. The argument is the state file. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const [stateFile = ""] = process.argv.slice(2);
let isArmed = false;

const { rename } = fs.promises;
fs.promises.rename = (from, to) => (isArmed ? process.exit(0) : rename(from, to));
syncBuiltinESMExports();

const { createNode } = await import("hearsay");
const node = await createNode({ name: "job", bind: "127.0.0.1:0", insecure: true, stateFile });
isArmed = true;
await Promise.all(Array.from({ length: 400 }, (_, i) => node.shared.set(`page/${i}`, "x".repeat(20_000))));
throw new Error("the import has not waited for a save");
