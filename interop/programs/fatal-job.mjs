// @ts-check
/** A member of `fatal-job.full.test.ts`: NAME [SEED]. Its input is the time of a tick whose run ends the process. */
import { once } from "node:events";
import { writeSync } from "node:fs";
import { createNode } from "hearsay";
import { schedule } from "hearsay/app";

const [name = "", ...seeds] = process.argv.slice(2);
const say = (/** @type {unknown} */ line) => writeSync(1, `${line}\n`);
process.on("warning", (warning) => say(`${Object(warning).code}: ${warning.message}`));
const node = await createNode({ name, bind: "127.0.0.1:0", seeds });
await node.ready();
say(`127.0.0.1:${node.port}`);

const [input] = await once(process.stdin, "data");
const due = new Date(Number(input));
schedule(node, "report", { next: (after) => (after < due ? due : null) }, () => {
  say("run");
  void Promise.reject(new Error("unhandled"));
  // An exit would send the record of a finished run.
  return new Promise(() => {});
});
