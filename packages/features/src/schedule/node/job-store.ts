/** Keeps the record and the status of one job beyond this process: in shared keys, on witnesses, and in the state file. */

import { capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "@hearsay/node/api/api";
import { diffSorted } from "@hearsay/node/members/sorted-lists";
import { Selection } from "@hearsay/node/selection/selection";
import { pause } from "@hearsay/node/time/pause";
import type { HandOverHost, RingView } from "../../ring/node/hand-over-contract.ts";
import { stateFeature } from "../../state/node/feature.ts";
import { decodeValue, encodeValue } from "../../state/node/value-codec.ts";
import { jobPrefix } from "../../state/protocol/config/reserved-keys.ts";
import { jobTableOf, statusHandler, statusPrefix } from "./feature.ts";
import { type Attempts, isPlausible, type Status } from "./status.ts";

/** The number of peers with which the owner exchanges the status. More peers survive more crashes, at the cost of a request each. */
const WITNESSES = 3;
/** Longest wait for witnesses or for the state file: ms. A silent witness can delay a run by this time. */
const WAIT_MS = 1000;
/** Shortest time between two saves of the state file for one job: ms. Each save rewrites the whole file. */
const SAVE_MS = 10_000;

export class JobStore {
  /** Published with the status, for the dashboards: ms since 1970. */
  plan: { readonly nextTick?: number; readonly stuckAt?: number } = {};
  readonly #host: HandOverHost;
  readonly #name: string;
  readonly #ring: RingView;
  readonly #onError: (error: unknown) => void;
  /** The other members that keep the status of jobs. */
  readonly #peers: Selection<Member>;
  /** The keys whose last write has failed. A series of failures is reported once. */
  readonly #refused = new Set<string>();
  #record: number | undefined;
  /** When this job last saved the state file: monotonic ms. */
  #savedAt: number | undefined;

  constructor(host: HandOverHost, name: string, ring: RingView, onError: (error: unknown) => void) {
    this.#host = host;
    this.#name = name;
    this.#ring = ring;
    this.#onError = onError;
    const isPeer = ({ name, reservedTags }: Member) => name !== host.name && capabilitiesOf(reservedTags) !== "";
    this.#peers = new Selection<Member>(host.living, isPeer);
  }

  /** The record in the shared key. */
  get savedRecord(): number | undefined {
    const stored = this.#state.getShared(jobPrefix + this.#name);
    const record = stored && decodeValue(stored.value);
    return isPlausible(record, this.#time.wallNow()) ? record : undefined;
  }

  /** A time up to which no tick is due: the latest of the known record, the shared key and the argument. */
  record(news?: number): number | undefined {
    const records = [this.#record, news, this.savedRecord].filter((one) => isPlausible(one, this.#time.wallNow()));
    this.#record = records.length > 0 ? Math.max(...records) : undefined;
    return this.#record;
  }

  saveRecord(record: number): void {
    void this.#write(jobPrefix + this.#name, this.record(record) ?? record);
  }

  status(news?: unknown): Status {
    return jobTableOf(this.#host).status(this.#name, news);
  }

  saveStatus(news?: Status): void {
    void this.#writeStatus(news);
  }

  /** Resolves when the key log and a witness have the attempt. Without witnesses, it also waits for a save that is due. */
  async saveAttempt(attempts: Attempts, signal: AbortSignal): Promise<void> {
    const logged = this.#writeStatus({ attempts });
    const replies = this.#exchange();
    // A save rewrites the whole file. Beside witnesses, one save for each process bounds a job that ends them all.
    const needsFile =
      this.#savedAt === undefined || (replies.length === 0 && this.#time.now() - this.#savedAt >= SAVE_MS);
    if (needsFile) this.#savedAt = this.#time.now();
    // Rejects at once without a state file.
    const saved = needsFile ? this.#state.saveState(undefined).catch(() => {}) : undefined;
    await this.#waitFor(Promise.all([logged, Promise.any(replies).catch(() => saved)]), signal);
  }

  /** Nothing waits for the witnesses: the request to the next owner precedes the last message of the hand-over. */
  withdraw(attempts: Attempts): void {
    this.saveStatus({ attempts: { ...attempts, withdrawn: attempts.withdrawn + 1 } });
    void Promise.allSettled(this.#exchange());
  }

  /** Fetches the status that earlier owners have left with the witnesses. */
  fetchStatus(signal: AbortSignal): Promise<void> {
    return this.#waitFor(Promise.allSettled(this.#exchange()), signal);
  }

  /** The witnesses are the next owners of the job, and then other members. */
  #witnesses(): string[] {
    this.#peers.update();
    const peers = this.#peers.candidates;
    const unable = diffSorted(this.#ring.names, peers.names).removed;
    const nextOwners = this.#ring.candidates.with([], unable).rank(this.#name, WITNESSES);
    return [...new Set([...nextOwners, ...peers.rank(this.#name, WITNESSES)])].slice(0, WITNESSES);
  }

  #exchange(): Promise<Status>[] {
    const [host, name] = [this.#host, this.#name];
    const request = { name, status: this.status() };
    return this.#witnesses().map(async (peer) =>
      this.status(await host.requests.request(peer, statusHandler, request, { timeoutMs: WAIT_MS })),
    );
  }

  async #waitFor(work: Promise<unknown>, signal: AbortSignal): Promise<void> {
    const done = new AbortController();
    void work.then(() => done.abort());
    await pause(this.#time, WAIT_MS, AbortSignal.any([signal, done.signal]));
  }

  #writeStatus(news: Status | undefined): Promise<void> {
    const plan = Object.fromEntries(Object.entries(this.plan).filter(([, time]) => Number.isFinite(time)));
    return this.#write(statusPrefix + this.#name, { ...this.status(news), ring: this.#ring.id, ...plan });
  }

  /** Does nothing if this node has written the same value last. */
  async #write(key: string, content: unknown): Promise<void> {
    try {
      const [value, stored] = [encodeValue(content, this.#state.maxValueBytes), this.#state.getShared(key)];
      if (stored?.writer === this.#host.name && Buffer.compare(stored.value, value) === 0) return;
      await this.#state.setShared(key, value, undefined, undefined);
      this.#refused.delete(key);
    } catch (error) {
      if (!this.#host.ended.aborted && !this.#refused.has(key)) this.#onError(error);
      this.#refused.add(key);
    }
  }

  get #state() {
    return this.#host.port(stateFeature)!;
  }

  get #time() {
    return this.#host.node.scheduler.time;
  }
}
