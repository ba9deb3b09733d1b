/**
 * Receipts: five bytes by which a node tells a neighbour that it holds a write. A node awaits each neighbour's receipt for each new
 * write, and repairs the writes whose receipt is late.
 *
 * A receipt names its item by a short hash, so it can be false. It therefore cancels only a repair, and never a child's copy. The hash
 * depends on the receiver's name, so the same collision does not deceive a second neighbour.
 */
import { finish, hashText } from "@hearsay/mesh/peers/hash";
import type { Receipt } from "../codec/receipt-codec.ts";
import { generationHash } from "../maps/process-generations.ts";
import { idOf, maxWaiting, type Update, type Version } from "../model/updates.ts";

/** A receipt that has arrived before its write counts for one to three such periods: gossip intervals. */
const periodIntervals = 5;

/** A receipt whose `item` still has all 32 bits, and is the same for all receivers. */
export function fullReceipt(version: Version): Receipt {
  return "key" in version
    ? { item: hashText(version.key), version: (version.ms + version.count) & 0xffff }
    : { item: generationHash(version.owner, version.generation) | 0, version: version.maxVersion & 0xffff };
}

/** Returns the function that shortens full receipts for the receiver with this name. */
export function shortenerFor(receiver: string): (full: Receipt) => Receipt {
  const salt = hashText(receiver);
  return ({ item, version }) => ({ item: finish(item ^ salt) >>> 8, version });
}

interface Awaited {
  readonly update: Update;
  readonly receipt: Receipt;
  /** When the wait begins: monotonic ms. */
  readonly since: number;
}

/** The writes whose receipts this node awaits, and the recent receipts. */
export class AwaitedReceipts {
  /** When the longest wait has begun: monotonic ms. */
  earliest = Number.POSITIVE_INFINITY;
  readonly #periodMs: number;
  #awaited: Awaited[] = [];
  /** The confirmed versions by item, from the present and from the previous period. */
  #present = new Map<number, number>();
  #previous = new Map<number, number>();
  #periodEndsAt = Number.NEGATIVE_INFINITY;

  constructor(gossipIntervalMs: number) {
    this.#periodMs = periodIntervals * gossipIntervalMs;
  }

  get size(): number {
    return this.#awaited.length;
  }

  /** Awaits a receipt, unless it has arrived already. Beyond `maxWaiting` writes, the new one is left to anti-entropy. */
  add(update: Update, receipt: Receipt, since: number): void {
    this.#forgetOld(since);
    if (this.#hasArrived(receipt) || this.#awaited.length >= maxWaiting) return;
    this.#awaited.push({ update, receipt, since });
    this.earliest = Math.min(this.earliest, since);
  }

  onReceipts(receipts: readonly Receipt[], now: number): void {
    this.#forgetOld(now);
    for (const receipt of receipts) {
      if (this.#present.size < maxWaiting && !this.#hasArrived(receipt))
        this.#present.set(receipt.item, receipt.version);
    }
    this.#keep(this.#awaited.filter(({ receipt }) => !this.#hasArrived(receipt)));
  }

  /** Ends the waits that have lasted for `waitMs`, and returns their writes. A repair includes the item's later writes, so their waits end, too. */
  takeLate(waitMs: number, now: number): Update[] {
    if (this.earliest + waitMs > now) return [];
    const late = this.#awaited.filter(({ since }) => since + waitMs <= now);
    const items = new Set(late.map(({ update }) => idOf(update)));
    this.#keep(this.#awaited.filter(({ update }) => !items.has(idOf(update))));
    return late.map(({ update }) => update);
  }

  takeAll(): Update[] {
    return this.takeLate(0, Number.POSITIVE_INFINITY);
  }

  #hasArrived({ item, version }: Receipt): boolean {
    const confirmed = this.#present.get(item) ?? this.#previous.get(item);
    return confirmed !== undefined && ((confirmed - version) & 0xffff) < 0x8000;
  }

  #forgetOld(now: number): void {
    if (now < this.#periodEndsAt) return;
    this.#previous = now < this.#periodEndsAt + this.#periodMs ? this.#present : new Map();
    this.#present = new Map();
    this.#periodEndsAt = now + this.#periodMs;
  }

  #keep(awaited: Awaited[]): void {
    this.#awaited = awaited;
    this.earliest = Number.POSITIVE_INFINITY;
    for (const { since } of awaited) this.earliest = Math.min(this.earliest, since);
  }
}
