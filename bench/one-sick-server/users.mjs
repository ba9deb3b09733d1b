// @ts-check
/** The application's HTTP users. They send requests at a fixed rate, however long the answers take, and record each request. */
import { Agent, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

/** @typedef {import("./figures.mjs").Request} Request */

const TIMEOUT_MS = 30_000;

/** @template T
 *  @param {readonly T[]} items */
export const anyOf = (items) => /** @type {T} */ (items[Math.floor(Math.random() * items.length)]);

export class Users {
  /** @type {Request[]} */
  requests = [];
  #site;
  #loggedIn;
  /** The tokens whose logout a server has confirmed. @type {string[]} */
  #loggedOut = [];
  #agent = new Agent({ keepAlive: true });
  /** @type {Set<Promise<unknown>>} */
  #open = new Set();

  /** @param {import("./site.mjs").Site} site
   *  @param {string[]} tokens */
  constructor(site, tokens) {
    this.#site = site;
    this.#loggedIn = [...tokens];
  }

  /** Of 20 requests, one logs out, one tries a token after its logout, two broadcast an event, and the others read.
   *  @param {number} perSecond
   *  @param {AbortSignal} signal */
  async run(perSecond, signal) {
    const began = performance.now();
    for (let turn = 0; !signal.aborted; turn++) {
      if (turn % 20 === 0 && this.#loggedIn.length > perSecond) void this.#logOut();
      else if (turn % 20 === 10 && this.#loggedOut.length > 0) void this.#send("read", anyOf(this.#loggedOut));
      else void this.#send(turn % 10 === 5 ? "news" : "read", anyOf(this.#loggedIn));
      const earlyMs = began + (1000 * (turn + 1)) / perSecond - performance.now();
      if (earlyMs > 0) await sleep(earlyMs);
    }
    while (this.#open.size > 0) await this.untilAnswered();
  }

  /** Waits for the requests that are open now. */
  async untilAnswered() {
    await Promise.all(this.#open);
  }

  /** Tries each token of a confirmed logout once more. */
  async retryLogouts() {
    await Promise.all(this.#loggedOut.map((token) => this.#send("read", token)));
  }

  async #logOut() {
    const token = String(this.#loggedIn.pop());
    // The servers take turns, so that each of them gets logouts even in a short trial.
    const { servers } = this.#site;
    if ((await this.#send("logout", token, servers[this.#loggedIn.length % servers.length])) !== 200) return;
    this.#loggedOut.push(token);
    await this.#send("read", token);
  }

  /** @param {Request["kind"]} kind
   *  @param {string} token */
  async #send(kind, token, { host } = anyOf(this.#site.servers)) {
    const server = host.address;
    const id = this.requests.length;
    const isAfterLogout = this.#loggedOut.includes(token);
    /** @type {Request} */
    const record = { id, kind, token, server, isAfterLogout, at: Date.now(), ms: 0, status: "open" };
    this.requests.push(record);
    const path = { read: "profile", news: `news/${id}`, logout: "logout" }[kind];
    const began = performance.now();
    const answered = this.#statusOf(kind === "read" ? "GET" : "POST", `http://${server}:3000/${path}`, token);
    this.#open.add(answered);
    record.status = await answered;
    record.ms = performance.now() - began;
    this.#open.delete(answered);
    return record.status;
  }

  /** @param {string} method
   *  @param {string} url
   *  @param {string} authorization
   *  @returns {Promise<Request["status"]>} */
  #statusOf(method, url, authorization) {
    return new Promise((resolve) => {
      const onError = (/** @type {Error} */ error) => resolve(error.message);
      const sent = request(url, { method, headers: { authorization }, agent: this.#agent }, (response) => {
        response.on("error", onError).on("end", () => resolve(Number(response.statusCode)));
        response.resume();
      });
      sent.setTimeout(TIMEOUT_MS, () => sent.destroy(new Error("timed out")));
      sent.on("error", onError).end();
    });
  }
}
