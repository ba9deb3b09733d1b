/** The calls that a member makes of each data feature, and the handlers and subscriptions that record their effects. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type { HearsayNode } from "hearsay";
import { type Answers, LIMIT, NAMES, now, type Operation, type Plan, type Recorder } from "./events.ts";
import { ownerWork, type Work } from "./owner-workload.ts";
import { Random } from "./random.ts";

const TICK_MS = 200;
const HIT_LIMIT_MS = 250;
const BLOCKED_KEYS = Array.from({ length: 20 }, (_, i) => `blocked-${i}`);

export interface Setting {
  readonly plan: Plan;
  readonly process: string;
  /** The built checkout whose library this process runs. */
  readonly checkout: string;
  /** The checkout that has Socket.IO. */
  readonly root: string;
}

/** A value whose receiver can tell whether it is whole. */
type Padded = { id: string; length: number; padding: string };
type Job = Padded & { key: string | undefined; handlerMs: number; fails: boolean };

const paddingOf = (id: string, length: number) => "".padEnd(length, id);

function idIfWhole(value: unknown): string | undefined {
  const { id, length, padding } = (value ?? {}) as Partial<Padded>;
  return typeof id === "string" && typeof length === "number" && padding === paddingOf(id, length) ? id : undefined;
}

export async function loadLibrary({ checkout }: Setting) {
  const load = (file: string) => import(pathToFileURL(join(checkout, "dist", file)).href);
  return {
    ...((await load("index.js")) as typeof import("hearsay")),
    ...((await load("rate-limit.js")) as typeof import("hearsay/rate-limit")),
    ...((await load("socket.io.js")) as typeof import("hearsay/socket.io")),
    ...((await load("app.js")) as typeof import("hearsay/app")),
    ...((await load("cache.js")) as typeof import("hearsay/cache")),
  };
}

type Library = Awaited<ReturnType<typeof loadLibrary>>;

export class Workload {
  /** Resolves when the subscriptions and the Socket.IO adapter are ready. */
  readonly ready: Promise<unknown>;
  readonly #node: HearsayNode;
  readonly #library: Library;
  readonly #setting: Setting;
  readonly #record: Recorder;
  readonly #random: Random;
  readonly #ring: ReturnType<HearsayNode["ring"]>;
  readonly #stores: Record<"hit" | "blocked-hit", ReturnType<Library["expressStore"]>>;
  readonly #io: import("socket.io").Server;
  readonly #ownerWork: readonly Work[];
  #timer: NodeJS.Timeout | undefined;
  #calls = 0;
  /** Whether blocked clients keep trying. */
  isDeploying = false;

  constructor(node: HearsayNode, library: Library, setting: Setting, record: Recorder) {
    this.#node = node;
    this.#library = library;
    this.#setting = setting;
    this.#record = record;
    this.#random = new Random(`${setting.plan.seed} ${setting.process}`);
    // The second channel has senders that do not subscribe.
    const channels = ["n0", "n1"].includes(node.name) ? ["all", "few"] : ["all"];
    const subscribed = channels.map((channel) => this.#subscribe(channel));
    this.#ring = node.ring();
    this.#handleJobs();
    this.#ownerWork = ownerWork(node, library, setting.process, this.#random, record);
    this.#stores = { hit: this.#openStore(120_000), "blocked-hit": this.#openStore(3_600_000) };
    const { Server } = createRequire(join(setting.root, "package.json"))("socket.io") as typeof import("socket.io");
    const { routing } = setting.plan;
    this.#io = new Server({ adapter: library.createAdapter(node, routing && { routing }) });
    this.ready = Promise.all([...subscribed, this.#answerQuestions()]);
  }

  start(): void {
    const random = this.#random;
    const work: Work[] = [
      [3, () => this.#publish("all")],
      [1, () => this.#publish("few")],
      [3, () => this.#request(random.pick(NAMES))],
      [2, () => this.#request(undefined)],
      // Each of these keys is in use for four seconds.
      [2, () => this.#hit("hit", `${Math.floor(now() / 4000)}-${random.below(2)}`)],
      [5, () => this.isDeploying && this.#hit("blocked-hit", random.pick(BLOCKED_KEYS))],
      [0.5, () => this.#add()],
      [0.3, () => this.call({ op: "own" }, (id) => this.#node.state.set("last", id))],
      [0.3, () => this.#writeShared()],
      [0.3, () => this.#ask()],
      ...this.#ownerWork,
    ];
    this.#timer = setInterval(() => {
      for (const [perSecond, call] of work) if (random.fraction() < (perSecond * TICK_MS) / 1000) call();
    }, TICK_MS);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Records the start and the end of a call. Never rejects. */
  async call(operation: Operation, run: (id: string) => Promise<unknown>): Promise<void> {
    const id = `${this.#setting.process}/${++this.#calls}`;
    this.#record({ type: "call", id, ...operation });
    try {
      this.#record({ type: "end", id, value: await run(id) });
    } catch (error) {
      this.#record({ type: "end", id, code: (error as { code?: string }).code ?? String(error) });
    }
  }

  /** Uses up the limit of the blocked clients. */
  async block(): Promise<void> {
    for (let i = 0; i < LIMIT; i++) await Promise.all(BLOCKED_KEYS.map((key) => this.#hit("blocked-hit", key)));
  }

  /** Calls in quick succession for a second, so that some calls meet each step of a member's leave. */
  async burst(leaver: string): Promise<void> {
    for (let i = 0; i < 50; i++) {
      this.#request(leaver);
      this.#request(undefined);
      void this.#hit("blocked-hit", this.#random.pick(BLOCKED_KEYS));
      await sleep(20);
    }
  }

  /** Records the member's view of all data on which members have to agree. */
  recordView(): void {
    const node = this.#node;
    const pairs = (entries: readonly { key: string; value: unknown }[]) =>
      entries.map(({ key, value }) => [key, value] as const);
    this.#record({
      type: "view",
      alive: this.living(),
      owners: Array.from({ length: 40 }, (_, i) => this.#ring.owner(`user${i}`)?.name).join(),
      shared: pairs(node.shared.entries()),
      own: Object.fromEntries(NAMES.map((name) => [name, pairs(node.state.of(name).entries())])),
      count: Number(node.counter("hits").value()),
    });
  }

  living(): string[] {
    return this.#node.members().flatMap(({ name, status }) => (status === "alive" ? name : []));
  }

  /** One value in a hundred consists of many records. */
  #padded(id: string): Padded {
    const length = this.#random.below(100) === 0 ? 90_000 : this.#random.below(200);
    return { id, length, padding: paddingOf(id, length) };
  }

  #publish(channel: string): void {
    void this.call({ op: "publish", channel }, (id) => this.#node.channel(channel).publish(this.#padded(id)));
  }

  async #subscribe(channel: string): Promise<void> {
    this.#record({ type: "subscribe", channel });
    const messages = this.#node.channel(channel).subscribe();
    const read = async () => {
      const lastSeqs = new Map<string, number>();
      for await (const { from, seq, value, missed, restarted } of messages) {
        const follows = !restarted && lastSeqs.get(from) === seq - 1;
        lastSeqs.set(from, seq);
        const fields = { channel, from, id: idIfWhole(value), seq, missed, restarted };
        this.#record({ type: "message", ...fields, ...(!follows && { living: this.living() }) });
      }
    };
    void read();
    await messages.ready;
    this.#record({ type: "ready", channel });
  }

  /** @param to undefined: the owner of a key in the ring */
  #request(to: string | undefined): void {
    const random = this.#random;
    const key = to ? undefined : `user${random.below(100)}`;
    const limitMs = random.pick([300, 2000, 8000, 20_000]);
    const plan = { handlerMs: random.pick([0, 0, 20, 200]), fails: random.below(20) === 0 };
    const target = to ? ({ op: "request", to } as const) : ({ op: "ring", key: key! } as const);
    void this.call({ ...target, ...plan, limitMs }, async (id) => {
      const job: Job = { ...this.#padded(id), ...plan, key };
      const options = { timeoutMs: limitMs };
      return idIfWhole(
        await (to ? this.#node.request(to, "job", job, options) : this.#ring.request(key!, "job", job, options)),
      );
    });
  }

  #handleJobs(): void {
    // The members of the ring, as its events report them.
    const members = new Set(this.#ring.owners("", NAMES.length).map(({ name }) => name));
    this.#ring.on("change", ({ added, removed }) => {
      for (const name of added) members.add(name);
      for (const name of removed) members.delete(name);
    });
    this.#node.handle("job", async (job: Job, { from }) => {
      const owner = job.key && this.#library.rendezvous(job.key, [...members], 1)[0];
      this.#record({ type: "handled", id: job.id, from, owner });
      if (job.handlerMs > 0) await sleep(job.handlerMs);
      if (job.fails) throw new Error("planned");
      return job;
    });
  }

  #openStore(windowMs: number) {
    const store = this.#library.expressStore(this.#node, { timeoutMs: HIT_LIMIT_MS });
    store.init({ windowMs });
    return store;
  }

  #hit(op: "hit" | "blocked-hit", key: string): Promise<void> {
    return this.call({ op, key, limitMs: HIT_LIMIT_MS }, async (id) => {
      const before = this.#fallbacks();
      const { totalHits } = await this.#stores[op].increment(key);
      if (this.#fallbacks() > before) this.#record({ type: "fallback", id });
      return totalHits;
    });
  }

  #fallbacks(): number {
    return (
      this.#node.metrics().find(({ name }) => name === "hearsay_rate_limit_fallbacks_total")?.samples[0]?.value ?? 0
    );
  }

  #add(): void {
    const counter = this.#node.counter("hits");
    void this.call({ op: "add" }, async () => {
      await counter.add(1);
      this.#record({ type: "count", count: Number(counter.value()) });
    });
  }

  #writeShared(): void {
    const { shared } = this.#node;
    const key = `k${this.#random.below(16)}`;
    const deletes = this.#random.below(5) === 0;
    void this.call({ op: "shared", key, deletes }, async (id) => {
      await (deletes ? shared.delete(key) : shared.set(key, id));
    });
  }

  #ask(): void {
    void this.call({ op: "ask", limitMs: 5000 }, async (id): Promise<Answers> => {
      const names: string[] = await this.#io.serverSideEmitWithAck("ask", id);
      return { names, living: this.living().filter((name) => name !== this.#node.name) };
    });
  }

  async #answerQuestions(): Promise<void> {
    const { adapter } = this.#io.of("/");
    adapter.on("error", (error) => this.#record({ type: "log", text: `Socket.IO: ${error}` }));
    this.#io.on("ask", (id: string, answer: (name: string) => void) => {
      this.#record({ type: "io-asked", id });
      answer(this.#node.name);
    });
    await adapter.init();
    this.#record({ type: "io-ready" });
  }
}
