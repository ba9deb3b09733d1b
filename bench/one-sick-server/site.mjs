// @ts-check
/** One installation of the application: its servers, each in a network namespace, its database, and Redis if it needs one. */
import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { redisCommand } from "../redis.mjs";
import { callsOver } from "./calls.mjs";

/** @typedef {import("../../interop/network.ts").Host} Host */
/** @typedef {import("node:child_process").ChildProcess} Child */
/** @typedef {{ host: Host, child: Child, call: ReturnType<typeof callsOver> }} Server */

const SERVERS = 4;
/** The servers, a replacement, and Redis. */
export const HOSTS = SERVERS + 2;
const QUERY_MS = 5;

export const withHearsay = new URL("with-hearsay.mjs", import.meta.url).href;
export const withRedis = new URL("with-redis.mjs", import.meta.url).href;

export class Site {
  /** The servers to which the load balancer sends requests. @type {Server[]} */
  servers = [];
  /** The times of the database queries that have found a login. @type {number[]} */
  queries = [];
  /** @type {import("./figures.mjs").Run[]} */
  runs = [];
  #backend;
  #hub;
  #hosts;
  #key = randomBytes(32).toString("base64");
  #folder = mkdtempSync(join(tmpdir(), "hearsay-redis-"));
  #loggedOut = new Set();
  /** The processes that must not end. @type {Set<Child>} */
  #running = new Set();
  /** @type {Child | undefined} */
  #redis;

  /** @param {string} backend the URL of its module
   *  @param {Host} hub
   *  @param {Host[]} hosts */
  constructor(backend, hub, hosts) {
    this.#backend = backend;
    this.#hub = hub;
    this.#hosts = hosts;
    this.spareHost = /** @type {Host} */ (hosts[SERVERS]);
    this.redisHost = /** @type {Host} */ (hosts[SERVERS + 1]);
    process.on("exit", () => rmSync(this.#folder, { recursive: true, force: true }));
  }

  async start() {
    if (this.#backend === withRedis) this.startRedis();
    this.servers = await Promise.all(this.#hosts.slice(0, SERVERS).map((host) => this.startServer(host)));
    await this.#untilConnected(this.servers);
  }

  /** @param {Host} host
   *  @returns {Promise<Server>} */
  startServer(host) {
    const seeds = this.#hosts.slice(0, SERVERS).map(({ address }) => address);
    const child = this.#spawn(host, [process.execPath, join(import.meta.dirname, "app.mjs"), this.#backend], {
      NODE_ENV: "production",
      HEARSAY_NAME: `web-${host.address}`,
      HEARSAY_SEEDS: seeds.join(),
      HEARSAY_ENCRYPT_KEY: this.#key,
      REDIS_URL: `redis://${this.redisHost.address}`,
    });
    return new Promise((resolve) => {
      const call = callsOver(child, {
        started: () => resolve({ host, child, call }),
        findLogin: (token) => {
          if (this.#loggedOut.has(token)) return sleep(QUERY_MS);
          this.queries.push(Date.now());
          return sleep(QUERY_MS, { name: `user of ${token}` });
        },
        deleteLogin: (token) => {
          this.#loggedOut.add(token);
          return sleep(QUERY_MS);
        },
        runTick: (tick) => this.runs.push({ tick, server: host.address, at: Date.now() }),
      });
    });
  }

  /** With its append-only file, a killed Redis loses no write. */
  startRedis() {
    const command = redisCommand({ address: this.redisHost.address, folder: this.#folder });
    this.#redis = this.#spawn(this.redisHost, [...command, "--protected-mode", "no"]);
  }

  async killRedis() {
    if (this.#redis) await this.stop(this.#redis, "SIGKILL");
  }

  /** Gives a server requests once all servers share their state. @param {Server} server */
  async admit(server) {
    await this.#untilConnected([...this.servers, server]);
    if (!this.servers.includes(server)) this.servers.push(server);
  }

  /** @param {Host} host
   *  @param {"up" | "down"} state */
  async setCable({ address }, state) {
    const cable = `cable${address.split(".").at(-1)}`;
    await promisify(execFile)("ip", ["-n", this.#hub.namespace, "link", "set", cable, state]);
  }

  /** Cuts a host from the other servers and from Redis, but not from the users.
   *  @param {Host} host
   *  @param {number} ms */
  async cutOff(host, ms) {
    const nft = (/** @type {Host} */ { namespace }, /** @type {string} */ command) =>
      promisify(execFile)("ip", ["netns", "exec", namespace, "nft", command]);
    const drop = (/** @type {Host} */ from, /** @type {Host} */ to) =>
      nft(to, `add rule inet cut input ip saddr ${from.address} drop`);
    const hosts = this.#hosts.slice(0, HOSTS);
    await Promise.all(hosts.flatMap((other) => (other === host ? [] : [drop(host, other), drop(other, host)])));
    await sleep(ms);
    await Promise.all(hosts.map((one) => nft(one, "flush chain inet cut input")));
  }

  /** @param {Child} child
   *  @param {NodeJS.Signals} signal */
  async stop(child, signal) {
    this.#running.delete(child);
    child.kill(signal);
    await once(child, "exit");
  }

  async close() {
    await Promise.all([...this.#running].map((child) => this.stop(child, "SIGKILL")));
  }

  /** @param {Server[]} servers */
  async #untilConnected(servers) {
    for (const { call } of servers) while (!(await call("isConnected", SERVERS))) await sleep(100);
  }

  /** @param {Host} host
   *  @param {string[]} line */
  #spawn(host, line, variables = {}) {
    const child = spawn("setpriv", ["--pdeathsig", "KILL", ...host.enter, ...line], {
      env: { PATH: process.env.PATH, ...variables },
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    this.#running.add(child);
    return child.on("exit", (code, signal) => {
      if (this.#running.has(child)) throw new Error(`${line.join(" ")} has ended with ${signal ?? code}`);
    });
  }
}
