/** Guards that outlast their cause, to plant into the nodes, each with a history in which the swarm must report it. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import type { History, Step } from "./history.ts";
import { type Case, historyOf, patch, wait } from "./planted.ts";
import { inCache } from "./planted-owners.ts";

const servers = (steps: readonly Step[], more: Partial<History> = {}) =>
  historyOf(steps, { servers: {}, nodes: [{ name: "n0" }, { name: "n1" }, { name: "g0", isGuest: true }], ...more });
const calm = servers([]);
const fastClocks = servers([...["n0", "n1"].map((on): Step => ({ do: "clock", on, offsetMs: 1_800_000 })), wait(3000)]);
const lostKey = servers(
  [
    { do: "stop", on: "n1", by: "crash" },
    { do: "lose-identity", on: "n1" },
    { do: "start", on: "n1" },
    { do: "start", on: "g0" },
  ],
  { signedClaims: "enforce" },
);

const hidesReasons = (node: HearsayNode) => patch(node, "health", (real) => () => ({ ...real(), reasons: [] }));
const refuse = () => Promise.reject(new Error("planted"));

/** The cases of `planted.full.test.ts`. */
export const mainRecoveryCases: readonly Case[] = [
  ["recovery: cache misses", inCache((cache) => patch(cache, "get", () => async () => undefined)), calm],
  ["recovery: no report of job-delayed", hidesReasons, fastClocks],
];

export const furtherRecoveryCases: readonly Case[] = [
  ["members: hidden", (node) => patch(node, "alive", () => () => []), calm],
  ["recovery: ring", (node) => node.name === "n1" && void node.ring().drain(), calm],
  ["recovery: owner does not serve", (node) => patch(node.ring(), "request", () => refuse), calm],
  ["recovery: cache rejects", inCache((cache) => patch(cache, "set", () => refuse)), calm],
  ["recovery: own key", (node) => patch(node.state, "set", () => async () => {}), calm],
  // The remedy does not help, so the state excuses the job only once.
  [
    "recovery: job does not tick",
    { library: { schedule: (node, name, options) => schedule(node, name, options, () => {}) } },
    fastClocks,
  ],
  ["recovery: no report of refused", hidesReasons, lostKey],
];
