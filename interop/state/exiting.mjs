// @ts-check
/**
 * A node that exits while a system call on a log of its state file is under way, for `exits.test.ts`. The arguments are the state file,
 * the call, the suffix of its log, and when the call takes effect: "before" or "after" the writes of the exit, or "never".
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const [stateFile = "", call, suffix, moment] = process.argv.slice(2);
const log = stateFile + suffix;
let isArmed = false;

/**
 * Makes further changes, and exits.
 * @param {() => void} effect
 * @returns {Promise<never>}
 */
function exitDuring(effect) {
  isArmed = false;
  setImmediate(() => {
    change(3);
    if (moment === "before") effect();
    if (moment === "after") process.on("exit", effect);
    process.exit(0);
  });
  return new Promise(() => {});
}

const { open, rename } = fs.promises;
fs.promises.open = async (path, ...rest) => {
  const file = await open(path, ...rest);
  const write = file.write.bind(file);
  if (call !== "write" || path !== log) return file;
  /** @param {[Buffer, number, number, null]} args */
  const stalling = (...args) => (isArmed ? exitDuring(() => fs.writeSync(file.fd, ...args)) : write(...args));
  return Object.assign(file, { write: stalling });
};
fs.promises.rename = (from, to) =>
  isArmed && call === "rename" && to === log ? exitDuring(() => fs.renameSync(from, to)) : rename(from, to);
syncBuiltinESMExports();

const { createNode } = await import("hearsay");
const node = await createNode({ name: "job", bind: "127.0.0.1:0", insecure: true, stateFile });

/** @param {number} step */
function change(step) {
  return Promise.all([node.shared.set("step", step), node.shared.set(`key/${step}`, step), node.counter("n").add()]);
}

await change(1);
isArmed = true;
await change(2);
await node.saveState();
throw new Error(`the node has not made the call ${call}`);
