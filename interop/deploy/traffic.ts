/** The application of `deploy/app` from the tarball, and clients that note each fault which they see during a deploy. */
import { cpSync, symlinkSync } from "node:fs";
import { Agent, request } from "node:http";
import { join } from "node:path";
import { io, type Socket } from "socket.io-client";
import { root } from "../../scripts/bootstrap.mjs";
import { sleep, waitFor } from "../harness.ts";
import type { Projects } from "../package/projects.ts";

/** The application's rate limit. */
const LIMIT = 20;

export const key = Buffer.alloc(32, 1).toString("base64");

/** A project with the unchanged files of `deploy/app`. */
export async function installApplication(projects: Projects): Promise<string> {
  const folder = await projects.with();
  cpSync(join(folder, "node_modules/hearsay/deploy/app"), folder, { recursive: true });
  for (const name of ["express", "express-rate-limit", "socket.io", "socket.io-adapter"])
    symlinkSync(join(root, "node_modules", name), join(folder, "node_modules", name));
  return folder;
}

/** The application tells clients apart by their source addresses. */
export const clientAddress = (i: number) => `127.1.${Math.floor(i / 250)}.${1 + (i % 250)}`;

export class Traffic implements Disposable {
  readonly faults: string[] = [];
  readonly counts = { answered: 0, refused: 0, recovered: 0, notRecovered: 0 };
  readonly #url: string;
  readonly #clients: { socket: Socket; heard: string[]; hasLostSession: boolean }[] = [];
  readonly #jobs: Promise<string | undefined>[] = [];
  readonly #keepAlive = new Agent({ keepAlive: true });
  #blocked: readonly string[] = [];
  #loops: Promise<void>[] = [];
  #isRunning = true;

  constructor(url: string) {
    this.#url = url;
  }

  /** Uses up the limits of `blocked`, connects the Socket.IO clients, and begins to send requests that take `jobMs`. */
  async start(blocked: readonly string[], clients: number, jobMs: number): Promise<void> {
    this.#blocked = blocked;
    for (const from of blocked) for (let i = 0; i < LIMIT; i++) await this.#post("first", from);
    await Promise.all(Array.from({ length: clients }, () => this.#connect()));
    const loop = async (ms: number, step: (turn: number) => unknown) => {
      for (let turn = 0; this.#isRunning; turn++) await Promise.all([step(turn), sleep(ms)]);
    };
    this.#loops = [
      loop(100, (turn) => this.#jobs.push(this.#job(turn, jobMs))),
      loop(100, (turn) => this.#expectRefusal(blocked[turn % (blocked.length >> 1)]!)),
      loop(20, () => this.#expectRefusal(blocked[0]!, this.#keepAlive)),
    ];
  }

  /** The second half of the blocked clients is quiet until `finish`, so that no server remembers their counts. */
  get quiet(): readonly string[] {
    return this.#blocked.slice(this.#blocked.length >> 1);
  }

  untilConnected(): Promise<unknown> {
    return waitFor(() => this.#clients.every(({ socket }) => socket.connected));
  }

  /** Ends the requests. Each client that has kept its session must have heard of each answered job once. */
  async finish(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
    const done = (await Promise.all(this.#jobs)).filter((id) => id !== undefined);
    for (const from of this.#blocked) await this.#expectRefusal(from);
    await this.untilConnected();
    const kept = this.#clients.filter(({ hasLostSession }) => !hasLostSession);
    await waitFor(() => kept.every(({ heard }) => done.every((id) => heard.includes(id)))).catch(() => {});
    for (const { heard } of kept) {
      const wrong = done.filter((id) => heard.filter((one) => one === id).length !== 1);
      if (wrong.length > 0) this.faults.push(`a client has not heard exactly once of the jobs ${wrong}`);
    }
  }

  [Symbol.dispose](): void {
    this.#isRunning = false;
    this.#keepAlive.destroy();
    for (const { socket } of this.#clients) socket.close();
  }

  async #connect(): Promise<void> {
    const socket = io(this.#url, { transports: ["websocket"], forceNew: true, reconnectionDelay: 100 });
    const client = { socket, heard: [] as string[], hasLostSession: false };
    this.#clients.push(client);
    socket.on("done", (id: string) => client.heard.push(id));
    await new Promise((resolve) => socket.once("welcome", resolve));
    socket.on("connect", () => {
      this.counts[socket.recovered ? "recovered" : "notRecovered"]++;
      client.hasLostSession ||= !socket.recovered;
    });
  }

  async #job(id: number, ms: number): Promise<string | undefined> {
    const result = await this.#post(`${id}?ms=${ms}`, clientAddress(1000 + id));
    if (result !== 200) return void this.faults.push(`job ${id}: ${result}`);
    this.counts.answered++;
    return `${id}`;
  }

  async #expectRefusal(from: string, agent?: Agent): Promise<void> {
    const result = await this.#post("blocked", from, agent);
    if (result === 429) this.counts.refused++;
    else this.faults.push(`blocked client ${from}: ${result}`);
  }

  /** The status, or the text of an error. A proxy does not repeat a POST, so it hides no cut request. */
  #post(job: string, localAddress: string, agent: Agent | false = false): Promise<unknown> {
    return new Promise((resolve) => {
      const onError = (error: Error) => resolve(error.message);
      const sent = request(`${this.#url}/jobs/${job}`, { method: "POST", localAddress, agent }, (response) => {
        response.on("error", onError).on("end", () => resolve(response.statusCode));
        response.resume();
      });
      sent.on("error", onError).end();
    });
  }
}
