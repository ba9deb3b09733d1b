/** Member list in probe order (SWIM section 4.3; memberlist's `nodes`). `claims.ts` decides about its contents. */

import { addressText } from "../model/endpoint.ts";
import { isDeadOrLeft, type Member } from "../model/member.ts";
import { MemberState } from "../model/messages.ts";
import { emptyBytes, equalBytes } from "../util/bytes.ts";
import { fnvText } from "../util/fnv.ts";
import type { Rng } from "../util/rng.ts";
import { MemberMap, type MemberStore } from "./member-store.ts";

/** See `SwimOptions.seen`. */
export interface SeenMembers {
  get(name: string): Member | undefined;
  set(name: string, member: Member): unknown;
}

export class MemberList {
  /** See `Swim.watchMembers`. */
  onChange: ((name: string) => void) | undefined;
  #store: MemberStore = new MemberMap();
  #probeIndex = 0;
  #alive = 0;
  #left = 0;
  /** Computed at its first use, and kept up to date from then on. */
  #checksum: number | undefined;
  readonly #seen: SeenMembers | undefined;
  /** Version bytes of the last member described. Most members have the same ones, and share this array. */
  #vsn = emptyBytes;

  constructor(seen?: SeenMembers) {
    this.#seen = seen;
  }

  /** All entries, including dead and left members that are not yet forgotten. */
  get length(): number {
    return this.#store.length;
  }

  /** Entries that are alive or suspect. */
  get aliveCount(): number {
    return this.#alive;
  }

  /** Entries that have left. */
  get leftCount(): number {
    return this.#left;
  }

  /** Covers the names and incarnations of the living members, in any order: an int32. It is on the wire. */
  get checksum(): number {
    this.#checksum ??= this.all().reduce((sum, member) => sum ^ hashOf(member), 0);
    return this.#checksum;
  }

  get(name: string): Member | undefined {
    return this.#store.get(name);
  }

  /** All members, in probe order. */
  all(): Member[] {
    return Array.from({ length: this.length }, (_, i) => this.#store.at(i));
  }

  /** Replaces the list by `store`, whose members are all alive, and shuffles it. The store belongs to this list from now on. */
  load(store: MemberStore, rng: Rng): void {
    this.#store = store;
    this.#alive = store.length;
    this.#left = 0;
    this.#checksum = undefined;
    this.#shuffle(rng);
  }

  /** A member in state alive. Its bytes may be kept: they are a known member's bytes if equal, else copies. */
  describe({ name, addr, port, meta, vsn, incarnation, since }: Omit<Member, "endpoint" | "state">): Member {
    const known = this.get(name) ?? this.#seen?.get(name);
    const isSamePlace = known?.port === port && equalBytes(known.addr, addr);
    if (!equalBytes(this.#vsn, vsn)) this.#vsn = known && equalBytes(known.vsn, vsn) ? known.vsn : vsn.slice();
    return {
      name,
      incarnation,
      state: MemberState.alive,
      addr: isSamePlace ? known.addr : addr.slice(),
      port,
      endpoint: isSamePlace ? known.endpoint : { address: addressText(addr), port },
      meta: equalBytes(known?.meta ?? emptyBytes, meta) ? (known?.meta ?? emptyBytes) : meta.slice(),
      vsn: this.#vsn,
      since,
    };
  }

  /** Adds a new member at a random place of the probe order, as in SWIM section 4.3. */
  add(member: Member, rng: Rng): void {
    const place = rng.below(this.length);
    this.#set(member);
    this.#store.swap(place, this.length - 1);
  }

  /** Replaces a known member after a change. */
  replace(member: Member): void {
    this.#count(this.#store.get(member.name)!, -1);
    this.#set(member);
  }

  /**
   * The next member to probe; undefined if there is none. After each round, members that have been dead or left for longer than
   * `forgetAfterMs` are removed, and the order is shuffled.
   */
  nextToProbe(
    self: string,
    rng: Rng,
    now: number,
    forgetAfterMs: number,
    onForget: (name: string) => void,
  ): Member | undefined {
    for (let looked = 0; looked < this.length; looked++) {
      if (this.#probeIndex >= this.length) this.endTurn(self, rng, now, forgetAfterMs, onForget);
      if (this.length === 0) return undefined;
      const member = this.#store.at(this.#probeIndex++);
      if (member.name !== self && !isDeadOrLeft(member)) return member;
    }
    return undefined;
  }

  /** @param self this node: its entry stays after it has left, because the program may still read it */
  endTurn(self: string, rng: Rng, now: number, forgetAfterMs: number, onForget: (name: string) => void): void {
    this.#store.filter((member) => {
      if (!isDeadOrLeft(member) || now - member.since <= forgetAfterMs || member.name === self) return true;
      this.#count(member, -1);
      this.onChange?.(member.name);
      onForget(member.name);
      return false;
    });
    this.#shuffle(rng);
    this.#probeIndex = 0;
  }

  /**
   * Up to `k` different random members that `accept` returns true for (memberlist util.go kRandomNodes). Small lists are
   * searched completely, so that no member is missed. In large lists, there are at most three draws per entry.
   */
  random(k: number, rng: Rng, accept: (member: Member) => boolean): Member[] {
    const chosen: Member[] = [];
    const n = this.length;
    if (k <= 0 || n === 0) return chosen;
    if (n < 3 * k + 8) {
      const members = this.all();
      for (let i = 0; i < n && chosen.length < k; i++) {
        const j = i + rng.below(n - i);
        const member = members[j]!;
        members[j] = members[i]!;
        if (accept(member)) chosen.push(member);
      }
      return chosen;
    }
    for (let draws = 3 * n; draws > 0 && chosen.length < k; draws--) {
      const member = this.#store.at(rng.below(n));
      if (!chosen.includes(member) && accept(member)) chosen.push(member);
    }
    return chosen;
  }

  #set(member: Member): void {
    if (this.#checksum !== undefined) this.#checksum ^= hashOf(this.get(member.name)) ^ hashOf(member);
    this.#store.set(member);
    this.#seen?.set(member.name, member);
    this.#count(member, 1);
    this.onChange?.(member.name);
  }

  #count({ state }: Member, step: number): void {
    if (state === MemberState.left) this.#left += step;
    else if (state !== MemberState.dead) this.#alive += step;
  }

  #shuffle(rng: Rng): void {
    for (let i = this.length - 1; i > 0; i--) this.#store.swap(i, rng.below(i + 1));
  }
}

function hashOf(member: Member | undefined): number {
  if (!member || isDeadOrLeft(member)) return 0;
  // The last steps keep the hashes of similar names from cancelling each other.
  const hash = Math.imul(fnvText(member.name) ^ member.incarnation, 0x85ebca6b);
  return Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35);
}
