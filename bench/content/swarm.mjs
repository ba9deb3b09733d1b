// @ts-check
/**
 * Distributes a file to members in processes of their own, on loopback addresses. For `bench/content.mjs` and `interop/files/faults.full.test.ts`.
 */
import { fork } from "node:child_process";
import { createHash, randomFillSync } from "node:crypto";
import { createReadStream } from "node:fs";
import { open, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

/** @typedef {import("./member.mjs").MemberOptions} MemberOptions */
/** @typedef {import("./member.mjs").Report} Report */

const program = fileURLToPath(new URL("member.mjs", import.meta.url));

/** Set when the process of a member has ended unexpectedly. @type {Error | undefined} */
let crash;

export class Member {
  /** @type {string[]} */
  lines = [];
  /** `host:port` */
  address = "";
  bytes = 0;
  path = "";
  /** @type {{ code: string, message: string } | undefined} */
  failure;
  /** Members that this one has declared dead. @type {string[]} */
  failed = [];
  /** Time of completion: ms on the clock of `performance`. */
  completeAt = Number.POSITIVE_INFINITY;
  /** @type {import("node:child_process").ChildProcess} */
  process;

  /** @param {MemberOptions} options */
  constructor(options) {
    this.options = options;
    this.process = this.#start();
  }

  get isComplete() {
    return this.path !== "";
  }

  async kill() {
    const { process: child } = this;
    if (child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGKILL");
    await ended;
  }

  /** Kills the process and starts it again with the same folder. */
  async restart() {
    await this.kill();
    this.process = this.#start();
  }

  /** Fetches the file, also after each later start. */
  fetch() {
    this.failure = undefined;
    this.options = { ...this.options, fetch: "image" };
    this.process.send("fetch");
  }

  #start() {
    const child = fork(program, [JSON.stringify(this.options)], { stdio: "inherit" });
    child.on("exit", (code, signal) => {
      if (child.killed) return;
      crash = new Error(`${this.options.name} has ended with ${signal ?? code}`);
      throw crash;
    });
    child.on("message", (/** @type {Report} */ report) => {
      if (report.type === "started") this.address = report.address;
      else if (report.type === "log") this.lines.push(report.line);
      else if (report.type === "progress") this.bytes = report.bytes;
      else if (report.type === "member-failed") this.failed.push(report.name);
      else if (report.type === "failed") this.failure = report;
      else {
        this.completeAt = performance.now();
        this.path = report.path;
      }
    });
    return child;
  }
}

/** Waits for a condition. @param {() => boolean} condition @param {number} [limitMs] */
export async function until(condition, limitMs = 3_600_000) {
  for (const end = performance.now() + limitMs; !condition(); ) {
    if (crash) throw crash;
    if (performance.now() > end) throw new Error(`not so within ${limitMs / 1000} s: ${condition}`);
    await sleep(20);
  }
}

/** Writes a file of random bytes. @param {string} path @param {number} megabytes */
export async function writeRandom(path, megabytes) {
  const part = Buffer.alloc(1_000_000);
  const file = await open(path, "w");
  for (let i = 0; i < megabytes; i++) await file.writeFile(randomFillSync(part));
  await file.close();
}

/** SHA-256 of a file. @param {string} path */
export async function digestOf(path) {
  const hash = createHash("sha256");
  for await (const part of createReadStream(path, { highWaterMark: 1024 * 1024 })) hash.update(part);
  return hash.digest("hex");
}

/** Bytes that a process has written, to files and sockets. Linux only. @param {Pick<Member, "process">} member */
export async function writtenBy({ process: { pid } }) {
  const text = await readFile(`/proc/${pid}/io`, "utf8").catch(() => "");
  return Number(/^wchar: (\d+)/m.exec(text)?.[1] ?? Number.NaN);
}

/**
 * Gives a file to all members of a new pool, while some of their processes are killed and started again.
 *
 * @param {{
 *   folder: string, source: string, members: number, kills: number, uploadRate: number | undefined, host: string,
 *   onProgress?: (text: string) => void,
 * }} options `uploadRate`: of each member, bytes a second
 */
export async function distribute({ folder, source, members, kills, uploadRate, host, onProgress = () => {} }) {
  const common = { bind: `${host}:0`, ...(uploadRate === undefined ? {} : { uploadRate }) };
  const publisher = new Member({
    ...common,
    name: "source",
    seeds: [],
    folder: join(folder, "source"),
    publish: source,
  });
  /** @type {Member[]} */
  const fetching = [];
  let size = 0;
  const progress = setInterval(() => {
    const started = fetching.filter(({ address }) => address !== "").length;
    const complete = fetching.filter(({ isComplete }) => isComplete).length;
    const bytes = fetching.reduce((sum, member) => sum + (member.isComplete ? size : member.bytes), 0);
    const share = Math.floor((100 * bytes) / Math.max(1, size * members));
    onProgress(
      `${started} of ${members} members started, ${share} % of all bytes arrived, ${complete} members complete`,
    );
  }, 10_000);
  try {
    await until(() => publisher.isComplete);
    ({ size } = await stat(source));
    const before = await writtenBy(publisher);
    for (let i = 0; i < members; i++) {
      const [name, seeds] = [`m${i}`, [publisher.address]];
      fetching.push(new Member({ ...common, name, seeds, folder: join(folder, name) }));
    }
    await until(() => fetching.every(({ address }) => address !== ""));
    const began = performance.now();
    for (const member of fetching) member.fetch();
    for (const member of fetching.slice(0, kills)) {
      await until(() => member.bytes > size / 4 || member.isComplete || member.failure !== undefined);
      await member.restart();
    }
    await until(() => fetching.every(({ isComplete, failure }) => isComplete || failure));
    const failed = fetching.find(({ failure }) => failure);
    if (failed) throw new Error(`${failed.options.name}: ${failed.failure?.message}`);
    const seconds = fetching.map(({ completeAt }) => (completeAt - began) / 1000).sort((a, b) => a - b);
    const sentBySource = (await writtenBy(publisher)) - before;
    const killed = fetching.slice(0, kills).map(({ options }) => options.name);
    const wrongDeaths = fetching.flatMap(({ failed }) => failed.filter((name) => !killed.includes(name))).length;
    const paths = fetching.map(({ path }) => path);
    return { seconds, copiesSentBySource: sentBySource / size, paths, wrongDeaths };
  } finally {
    clearInterval(progress);
    await Promise.all([publisher, ...fetching].map((member) => member.kill()));
  }
}
