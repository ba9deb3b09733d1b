// @ts-check
/** The faults of the benchmark, one for each row of its tables. */
import { setTimeout as sleep } from "node:timers/promises";

/** @typedef {import("./site.mjs").Server} Server */
/**
 * @typedef {object} Fault
 * @property {string} title
 * @property {(site: import("./site.mjs").Site, sick: Server) => Promise<Server>} run Returns the server that takes the sick one's place.
 */

const SHORT_MS = 2000;
const LONG_MS = 15_000;

/** The faults in which Hearsay may declare the sick server failed, and so lose its entries. */
export const failures = ["freeze", "relapse", "kill", "unplug", "cut"];

/** @param {Server} server
 *  @param {number} ms */
async function pause(server, ms) {
  server.child.kill("SIGSTOP");
  await sleep(ms);
  server.child.kill("SIGCONT");
  return server;
}

/** @satisfies {Record<string, Fault>} */
export const faults = {
  none: { title: "None", run: async (_, sick) => sick },
  stall: { title: "Stalls, 2 s", run: (_, sick) => pause(sick, SHORT_MS) },
  freeze: { title: "Freezes, 15 s", run: (_, sick) => pause(sick, LONG_MS) },
  relapse: {
    title: "Stalls, 5 s, then freezes, 13 s",
    async run(_, sick) {
      await pause(sick, 5000);
      await sleep(SHORT_MS);
      return pause(sick, 13_000);
    },
  },
  kill: {
    title: "Killed",
    async run(site, { child, host }) {
      await site.stop(child, "SIGKILL");
      await sleep(SHORT_MS);
      return site.startServer(host);
    },
  },
  unplug: {
    title: "No network, 15 s",
    async run(site, sick) {
      await site.setCable(sick.host, "down");
      await sleep(LONG_MS);
      await site.setCable(sick.host, "up");
      return sick;
    },
  },
  cut: {
    title: "Cut off with requests, 15 s",
    async run(site, sick) {
      site.servers.push(sick);
      await site.cutOff(sick.host, LONG_MS);
      return sick;
    },
  },
  replace: {
    title: "Replaced",
    async run(site, { child }) {
      await site.stop(child, "SIGTERM");
      return site.startServer(site.spareHost);
    },
  },
  redis: {
    title: "Redis killed",
    async run(site, sick) {
      await site.killRedis();
      await sleep(SHORT_MS);
      site.startRedis();
      return sick;
    },
  },
};
