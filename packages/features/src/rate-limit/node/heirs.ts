/**
 * The owners that take the counts of a leaving node. An owner that does not confirm its counts is bypassed: the next owner of each key
 * takes them, and passes them on later. Copies merge by their maximum, so a count may reach both.
 */

import { STEP_TIMEOUT_MS } from "@hearsay/node/port/stop";
import { Candidates } from "@hearsay/node/selection/rendezvous";
import type { KeyCount } from "./messages.ts";
import type { Owners } from "./owners.ts";

/** Most keys that are on their way, so that a slow link is not flooded. */
const WINDOW = 32_768;

interface Heir {
  readonly openKeys: Set<string>;
  /** Since when the owner owes a confirmation: monotonic ms. Infinity if it owes none. */
  owedSince: number;
  hasConfirmed: boolean;
  isBypassed: boolean;
}

export class Heirs {
  readonly #owners: Owners;
  readonly #all = new Map<string, Heir>();

  constructor(owners: Owners) {
    this.#owners = owners;
  }

  candidates(): Candidates {
    return new Candidates(this.#names);
  }

  get isWindowFull(): boolean {
    return this.#openKeys >= WINDOW;
  }

  get areBusy(): boolean {
    return this.#openKeys > 0;
  }

  /** With `isolate`, a member whose main thread is frozen answers pings, so a missing first reply counts as silence, too. */
  get areSilent(): boolean {
    const isFrozen = (name: string) => !this.#heir(name).hasConfirmed && this.#owedMs(name) >= STEP_TIMEOUT_MS;
    const names = this.#names;
    return names.length > 0 && names.every((name) => this.#owners.host.stop.isSilent(name) || isFrozen(name));
  }

  get hasAnyFailed(): boolean {
    return [...this.#all.keys()].some((name) => this.#owners.host.node.member(name)?.status === "failed");
  }

  isOpen(name: string, key: string): boolean {
    return this.#heir(name).openKeys.has(key);
  }

  onSent(name: string, counts: readonly KeyCount[]): void {
    const heir = this.#heir(name);
    for (const [key] of counts) heir.openKeys.add(key);
    heir.owedSince = Math.min(heir.owedSince, this.#owners.time.now());
  }

  onEnded(name: string, counts: readonly KeyCount[], isConfirmed: boolean): void {
    const heir = this.#heir(name);
    for (const [key] of counts) heir.openKeys.delete(key);
    if (!isConfirmed) return;
    heir.hasConfirmed = true;
    heir.isBypassed &&= heir.openKeys.size > 0;
    heir.owedSince = heir.openKeys.size > 0 ? this.#owners.time.now() : Number.POSITIVE_INFINITY;
  }

  /** Returns whether further owners are bypassed. That needs an idle owner, because this node's own link may be the slow one. */
  bypassLate(): boolean {
    const { stop } = this.#owners.host;
    const names = this.#names;
    const late = names.filter((name) => stop.isSilent(name) || this.#owedMs(name) >= stop.replyTimeoutMs);
    const isIdle = (name: string) => this.#owedMs(name) < 0 && !late.includes(name);
    if (!names.some(isIdle)) return false;
    for (const name of late) this.#heir(name).isBypassed = true;
    return late.length > 0;
  }

  get #names(): readonly string[] {
    const { names } = this.#owners;
    const preferred = names.filter((name) => !this.#heir(name).isBypassed);
    return preferred.length > 0 ? preferred : names;
  }

  get #openKeys(): number {
    return this.#names.reduce((sum, name) => sum + this.#heir(name).openKeys.size, 0);
  }

  #owedMs(name: string): number {
    return this.#owners.time.now() - this.#heir(name).owedSince;
  }

  #heir(name: string): Heir {
    if (!this.#all.has(name))
      this.#all.set(name, {
        openKeys: new Set(),
        owedSince: Number.POSITIVE_INFINITY,
        hasConfirmed: false,
        isBypassed: false,
      });
    return this.#all.get(name)!;
  }
}
