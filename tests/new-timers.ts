/**
 * Runs before each test file. Many files run in one context one after the other, so a file that leaves fake timers or a running node
 * could stop the nodes of later files.
 */
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import { vi } from "vitest";
import { replaceSharedScheduler } from "../packages/node/src/time/scheduler.ts";

vi.useRealTimers();
// With `NODE_ENV=production` from an earlier file, no node without a key would start.
vi.unstubAllEnvs();
// After each file, Vitest restores every spied function as it was when the spy was set. If it was a fake timer, that one returns.
const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate } = timers;
Object.assign(globalThis, { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate });
// A file may also leave importers of Node.js's own modules with functions that it has replaced.
syncBuiltinESMExports();
replaceSharedScheduler();
