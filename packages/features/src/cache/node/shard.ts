/** A member's part of one cache: serves the keys that the ring's hand-over has opened, and gives up those that it releases. */

import crypto from "node:crypto";
import { onAbort } from "@hearsay/node/api/on-abort";
import type { HandOver } from "../../ring/node/hand-over.ts";
import type { RingHost } from "../../ring/node/node-ring.ts";
import type { RingRelease } from "../../ring/node/ring-api.ts";
import { READ_MS } from "./lane.ts";
import {
  BATCH_BYTES,
  type MovedEntry,
  type Operation,
  pack,
  type Result,
  type Results,
  readMessage,
  readResults,
  type Send,
} from "./messages.ts";
import { Move } from "./move.ts";
import { inSlices } from "./slices.ts";
import { type Entry, Table } from "./table.ts";

export class Shard {
  readonly table: Table;
  readonly handOver: HandOver;
  readonly send: Send;
  readonly #host: RingHost;
  #hasAdopted = false;
  #move: Move | undefined;

  /** @throws NodeError TAGS_TOO_LARGE, UNSUPPORTED, LEFT, CLOSED */
  constructor(host: RingHost, name: string, maxBytes: number) {
    const unique = crypto.hash("sha256", `${host.name} ${host.handOvers.newTerm()}`, "hex");
    this.#host = host;
    this.table = new Table(maxBytes, 1 + Number.parseInt(unique.slice(0, 13), 16));
    this.handOver = host.handOvers.open(`cache ${name}`, {
      movesData: true,
      onReturn: () => this.table.clear(),
      release: (release) => this.#release(release),
      isDoneWith: (member) => this.#move?.isDoneWith(member) ?? false,
    });
    host.stop.add({ leftBehind: () => this.#leftBehind(name) });
    this.handOver.ring.on("change", () => this.table.fence());
    const handler = `hearsay:cache:${this.handOver.ring.id}`;
    this.send = async (to, message, timeoutMs) => {
      if (message[0] === "run" && this.handOver.isUninformed(to)) return [0, message[1].map((): Result => ["again"])];
      const reply = await host.requests.request(to, handler, pack(message), { timeoutMs });
      return host.decode(() => readResults(reply, message));
    };
    host.requests.binary.add(handler);
    host.requests.handle(handler, (bytes, { from }) => {
      const message = host.decode(() => readMessage(bytes));
      if (message[0] === "run") return pack(this.#runAll(message[1]));
      if (message[0] === "move") return pack(this.#adopt(from, message[1], message[2]));
      return this.#clear(message[2], message[3]).then((isDone) => pack([0, [[isDone ? "hit" : "again"]]]));
    });
    onAbort(host.ended, () => this.table.clear());
  }

  /** A digest of the ring's members. */
  get view(): string {
    this.handOver.ring.refresh();
    return crypto.hash("sha256", JSON.stringify(this.handOver.ring.names), "base64url");
  }

  run(operation: Operation, now: number, holdsShare = this.handOver.holdsShare): Result {
    const [verb, key] = operation;
    if (this.#hasAdopted && holdsShare) this.#restoreOrder();
    // Outside a hand-over the table has only open keys, which saves the hash.
    const isOpen = (holdsShare && this.table.has(key)) || this.handOver.access(key) === "open";
    const isRead = verb === "get" || verb === "claim";
    if (!isOpen) return [isRead && this.handOver.isInDoubt ? "miss" : "again"];
    const { unconfirmedMs } = this.handOver;
    if (isRead && unconfirmedMs >= 0) return [unconfirmedMs < READ_MS ? "again" : "miss"];
    return this.table.run(operation, now);
  }

  #runAll(operations: readonly Operation[]): Results {
    const now = this.#host.node.scheduler.time.now();
    const { holdsShare } = this.handOver;
    const results: Result[] = [];
    let bytes = 0;
    for (const operation of operations) {
      const result = this.run(operation, now, holdsShare);
      results.push(result);
      bytes += result[2]?.length ?? 0;
      if (bytes >= BATCH_BYTES) break;
    }
    // During a hand-over an earlier owner may still accept writes, which this table's version does not count.
    return [holdsShare ? this.table.version : 0, results];
  }

  #adopt(from: string, entries: readonly MovedEntry[], sentAt: number): Results {
    const now = this.#host.node.scheduler.time.now();
    const { handOver } = this;
    const results = entries.map((entry): Result => {
      const [key] = entry;
      if (!handOver.expects(from, key)) return [handOver.refuses(key) ? "miss" : "again"];
      this.table.adopt(entry, Math.min(sentAt, now));
      this.#hasAdopted = true;
      return ["hit"];
    });
    return [now, results];
  }

  #restoreOrder(): void {
    this.#hasAdopted = false;
    void inSlices(this.#host, this.table.list().reverse(), ({ key }) => this.table.touch(key));
  }

  /** True if this member has held its whole share of the caller's ring meanwhile. No entry of that share was then in transit. */
  async #clear(prefix: string, view: string): Promise<boolean> {
    if (!this.handOver.holdsShare || view !== this.view) return false;
    // Each change of the ring replaces this array.
    const { names } = this.handOver.ring;
    if (prefix === "") this.table.clear();
    else this.table.fence();
    await inSlices(this.#host, this.table.list(), ({ key }) => key.startsWith(prefix) && this.table.delete(key));
    return names === this.handOver.ring.names;
  }

  async #release({ isReleased, reason, signal }: RingRelease): Promise<void> {
    const clear = () => this.table.clear();
    if (reason === "lost" || signal.aborted) return clear();
    const entries = this.table.list();
    const move = new Move(this.#host, this.handOver, this.send, signal, entries.length);
    this.#move = move;
    const released: Entry[] = [];
    // No released entry may outlast the release, because its key can return.
    signal.addEventListener("abort", clear);
    await inSlices(this.#host, entries, ({ key }) => {
      const entry = isReleased(key) && this.table.delete(key);
      if (entry) released.push(entry);
    });
    signal.removeEventListener("abort", clear);
    await move.deliver(released);
  }

  /** The last owner of a cache has no receiver, and has made no mistake. */
  #leftBehind(name: string): string | undefined {
    const move = this.#move?.isOfLeave ? this.#move : undefined;
    const count = move?.remaining ?? this.table.list().length;
    const isLast = this.handOver.ring.names.every((owner) => owner === this.#host.name) && !move?.hasLostReceiver;
    return count > 0 && !isLast
      ? `${count} entries of the cache ${JSON.stringify(name)}${move?.advice ?? ""}`
      : undefined;
  }
}
